"""Environment variables in the configuration."""
import json

import pytest

from harness.gate import Gate, command
from harness.rules import said

UPSTREAM = '''version: 2
accounts: {from: credential}
client_mode: auto
undeclared: keyed
upstreams: {default: {url: "${UPSTREAM:-http://127.0.0.1:9}"}}
'''


class GateWithConfiguredData(Gate):
    def command(self):
        line = super().command()
        at = line.index('--data')
        return line[:at] + line[at + 2:]


def check(directory, text, **env):
    (directory / 'gate.yaml').write_text(UPSTREAM + text)
    return command('config', 'check', 'gate.yaml', cwd=directory, env=env)


@pytest.mark.parametrize('ending', ['', '\r', '\r\n'])
def test_variables_reach_rules_and_leave_templates_alone(start_gate, upstream, path, ending):
    gate = start_gate(config=UPSTREAM + '''
data: ${OVERRIDDEN_BY_THE_OPTION}
preview: {requests: "${NOT_SET:-true}"}
actions:
  pay:
    route: POST ${ROUTE}
    summary: Pay ${amount} in ${STAGE}
    fields:
      amount: {type: integer, description: "Costs ${PRICE}"}
      stage: {type: string}
    approval:
      when:
        - {field: stage, in: ["${STAGE}", "${EMPTY:-live}", "$${STAGE}", "${ODD}"]}
        - {field: stage, matches: "^${STAGE}-[0-9]$"}
''', env={'UPSTREAM': upstream.url, 'ROUTE': path, 'STAGE': f'prod{ending}', 'EMPTY': ending,
          'ODD': 'a", ${B} #', 'amount': '9'})
    for index, stage in enumerate(['prod', 'live', '${STAGE}', 'a", ${B} #', 'prod-1']):
        assert gate.post(path, f'k{index}', json={'amount': 5, 'stage': stage}).outcome == 'awaiting_approval'
    assert gate.post(path, 'other', json={'amount': 5, 'stage': 'dev'}).status == 201
    assert upstream.effects(path) == 1
    assert b'Pay $5 in prod' in gate.operator('/api/approvals').body


def test_a_quoted_variable_matches_booleans_and_numbers(start_gate, upstream, path):
    gate = start_gate(config=UPSTREAM + '''
actions:
  pay:
    route: POST ${ROUTE}
    fields: {test: {type: boolean}, tier: {type: integer}, code: {type: string}}
    approval: {when: [{field: test, is: "${FLAG}"}, {field: tier, is: "${CODE}"}, {field: code, is: "${CODE}"}]}
    failed_when: [{at: /ok, in: ["${FLAG}", "${CODE}"]}]
''', env={'UPSTREAM': upstream.url, 'ROUTE': path, 'FLAG': 'False', 'CODE': '51'})
    body = {'test': True, 'tier': 1, 'code': '1'}
    for name, value in {'test': False, 'tier': 51, 'code': '51'}.items():
        assert gate.post(path, name, json={**body, name: value}).outcome == 'awaiting_approval'
    assert upstream.effects(path) == 0
    upstream.plan(path, *(said({'ok': value}) for value in (False, 51, '51', True)))
    assert [gate.post(path, f'k{n}', json=body).state for n in range(4)] == ['failed'] * 3 + ['completed']


def test_data_directory_does_not_depend_on_the_working_directory(tmp_path, upstream, path, token):
    env = {'UPSTREAM': upstream.url, 'STATE_DIRECTORY': str(tmp_path / 'state')}
    for outcome in ('created', 'replayed'):
        gate = GateWithConfiguredData(tmp_path / outcome, config=UPSTREAM + 'data: ${STATE_DIRECTORY}', env=env,
                                      data=tmp_path / 'state')
        try:
            assert gate.start().post(path, token).outcome == outcome
        finally:
            gate.stop()
    assert upstream.effects(path) == 1


def test_literally_named_data_directory_is_not_abandoned(tmp_path):
    (tmp_path / '${STATE}').mkdir()
    result = check(tmp_path, 'data: ${STATE}', STATE='state')
    assert result.returncode == 2 and 'may contain idempotency keys' in result.stderr
    assert check(tmp_path, 'data: $${STATE}').returncode == 0
    (tmp_path / '${STATE}').rename(tmp_path / 'state')
    assert check(tmp_path, 'data: ${STATE}', STATE='state').returncode == 0


@pytest.mark.parametrize('text, message', [
    ('data: ${NOT_SET}', 'NOT_SET is not set'),
    ('reads: ["${NOT_SET}"]', 'NOT_SET is not set'),
    ('actions: {a: {route: POST /a, upstream: "${NOT_SET}"}}', 'NOT_SET is not set'),
    ('data: ${NOT_SET:-}', 'is empty'),
    ('actions: {a: {route: POST /a, failed_when: [{at: /s, is: "${NOT_SET:-}"}]}}', 'expands to nothing'),
    ('data: ${A-b}', '${NAME:-default}'),
    ('data: ${A:-${B}}', '${NAME:-default}'),
    ('data: ${A', '${NAME:-default}'),
    ('data: $HOME/state', 'not expanded'),
    ('data: ~/state', 'not expanded'),
    ('log: {level: ${LEVEL}}', 'quote'),
])
def test_mistakes_are_reported_once(tmp_path, text, message):
    result = check(tmp_path, text)
    [line] = result.stderr.splitlines()
    assert result.returncode == 2 and message in line


def test_imported_document_cannot_read_the_environment(tmp_path):
    file = tmp_path / 'api.json'
    file.write_text(json.dumps({'openapi': '3.0.3', 'servers': [{'url': 'http://127.0.0.1:9/${SECRET}'}],
                                'paths': {'/a': {'post': {'summary': 'Pay ${SECRET}'}}}}))
    done = command('config', 'import-openapi', file, '--protect', 'POST /a per content',
                   env={'SECRET': 'x'})
    assert done.returncode == 0 and 'Pay $(SECRET)' in done.stdout and '${SECRET}' not in done.stdout
