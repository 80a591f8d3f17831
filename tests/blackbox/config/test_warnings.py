"""Valid but risky configurations get a warning from `config check`, at start-up and on reload."""
import json

import pytest

from harness.gate import command

KEYS = 'from: key'


def configuration(upstream='', accounts='from: credential', rules='', route='/a/{id}'):
    return (f'upstreams: {{default: {{url: "http://127.0.0.1:9", {upstream}}}}}\naccounts: {{{accounts}}}\n'
            'version: 2\nundeclared: deny\n'
            f'actions: {{pay: {{route: "POST {route}", '
            'fields: {sum: {type: money, currency: EUR, unit: minor, required: true}, '
            'env: {type: string, required: true}}, '
            f'{rules}}}}}\n')


def probe(get):
    return {'rules': f'probe: {{get: "{get}", found: {{status: 200}}}}'}


def when(test):
    return {'rules': f'client_mode: auto, approval: {{when: [{{field: env, {test}}}]}}'}


@pytest.mark.parametrize('risky, remedy, fix', [
    (when("matches: '/admin/'"), when("matches: '[/]admin/'"), '[/]'),
    ({'upstream': 'credential: s, accounts: all'}, {'accounts': KEYS}, 'accounts.from'),
])
def test_check_warns_until_the_risk_is_addressed(tmp_path, risky, remedy, fix):
    # tests/unit/config/check/test_reports.c has more cases.
    file = tmp_path / 'gate.yaml'
    file.write_text(configuration(**risky))
    report = json.loads(command('config', 'check', '--json', file).stdout)
    [warning] = report['warnings']
    assert report['ok'] and fix in warning['mend']
    result = command('config', 'check', file)
    assert result.returncode == 0 and 'WARNINGS' in result.stdout
    assert f'{file}:{warning["line"]}:{warning["column"]}: warning: {warning["what"]}' in result.stderr

    file.write_text(configuration(**{**risky, **remedy}))
    result = command('config', 'check', file)
    assert (result.returncode, result.stderr) == (0, '')


def test_host_that_two_upstreams_share_is_named(tmp_path):
    def warnings(hosts):
        file.write_text('version: 2\nupstreams:\n  a: {url: "http://127.0.0.1:9", hosts: [a.test]}\n'
                        f'  b: {{url: "http://127.0.0.1:9", hosts: {hosts}}}\n')
        return command('config', 'check', file).stderr.count('does not intercept 127.0.0.1:9')

    file = tmp_path / 'gate.yaml'
    assert (warnings('[b.test]'), warnings('["127.0.0.1:9"]')) == (2, 0)


@pytest.mark.parametrize('literal', [
    probe("/a?$filter=Ref%20eq%20'{id}'&$top=1&$expand=b($select=c;$top=1)"), probe('/a({id})/$value?$id=1'),
])
def test_literal_text_gets_no_warning(tmp_path, literal):
    # tests/unit/config/check/test_reports.c has more cases.
    file = tmp_path / 'gate.yaml'
    file.write_text(configuration(**literal))
    result = command('config', 'check', file)
    assert (result.returncode, result.stderr) == (0, '')


def test_start_up_and_reload_log_warnings(start_gate):
    gate = start_gate(config=configuration(upstream='credential: s, accounts: all'))
    line = json.loads(gate.wait_log('anyone who can reach', seconds=30))
    assert (line['level'], line['event']) == ('warning', 'config-warning')
    gate.reload(configuration(rules='lock: {on: [id]}'))
    assert 'config-warning' in gate.wait_log('lock rule of pay', seconds=30)
