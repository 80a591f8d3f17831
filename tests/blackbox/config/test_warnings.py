"""Valid but risky configurations get a warning from `config check`, at start-up and on reload."""
import json

import pytest

from harness.gate import command

KEYS = 'from: key'
HEADER = 'from: header, header: {account: X-Account, trusted: [%s]}'


def configuration(upstream='', accounts='', rules='', route='/a/{id}'):
    return (f'upstreams: {{default: {{url: "http://127.0.0.1:9", {upstream}}}}}\naccounts: {{{accounts}}}\n'
            f'actions: {{pay: {{route: "POST {route}", '
            'fields: {sum: {type: money, currency: EUR, required: true}, env: {type: string}}, '
            f'{rules}}}}}\n')


def probe(get):
    return {'rules': f'probe: {{get: "{get}", found: {{status: 200}}}}'}


def when(test):
    return {'rules': f'client_mode: auto, approval: {{when: [{{field: env, {test}}}]}}'}


@pytest.mark.parametrize('risky, remedy, fix', [
    (when("matches: '/admin/'"), when("matches: '[/]admin/'"), '[/]'),
    (when("matches: '/prod/gm'"), when('matches: prod'), 'slashes'),
    (when(r"matches: 'prod\|staging'"), when("matches: 'prod[|]staging'"), 'a|b'),
    (when(r"matches: '^prod-\\d$'"), when(r"matches: '^prod-[\\]d$'"), 'one backslash'),
    (when(r"matches: '^db\\.prod$'"), when(r"matches: '^db\.prod$'"), 'one backslash'),
    (when("is: 'prod*'"), when("matches: '^prod'"), 'matches'),
    (when("in: [dev, 'prod|staging']"), when('in: [dev, prod, staging]'), 'exact values'),
    (when('is: '), when('is: null'), 'add the value'),
    ({'rules': "failed_when: [{at: /s, is: '^fail'}]"}, {'rules': 'failed_when: [{at: /s, is: failed}]'}, 'exact'),
    ({'route': '/orders/$number/refunds'}, {'route': '/orders/{number}/refunds'}, '{name}'),
    (probe('/a/{id}?shop=$shop'), probe('/a/{id}?shop=%24shop'), '{name}'),
    (probe('/a/{id}?shop=:shop'), probe('/a/{id}?shop=%3Ashop'), '{name}'),
    (probe('/a/{id}?env={env}'), probe('/a/{id}?ref={token}'), 'business key'),
    ({'upstream': 'credential: s'}, {'accounts': KEYS}, 'accounts.from'),
    ({'upstream': 'credential: s'}, {'upstream': 'credential: {secret: s, allow_unauthenticated: true}'},
     'allow_unauthenticated'),
    ({'upstream': 'credential: s', 'accounts': HEADER % '0.0.0.0/0'}, {'accounts': HEADER % '127.0.0.1'}, 'trusted'),
    ({'rules': 'lock: {on: [id]}'}, {'rules': 'lock: {on: [id], scope: global}'}, 'scope: global'),
    ({'rules': 'unique: {by: [id]}'}, {'rules': 'unique: {by: [id], scope: account}'}, 'scope: account'),
    ({'rules': 'budget: {of: id, amount: sum}'}, {'accounts': KEYS}, 'accounts.from'),
    ({'upstream': 'downstream_key: K'}, {'upstream': 'downstream_key: K, downstream_key_for: 24h'},
     'downstream_key_for'),
    *(({'rules': rule}, {'rules': f'{rule}, client_mode: auto'}, 'client_mode') for rule in (
        'approval: {when: always}', 'dispatch: outbox', 'lock: {on: [id], held: queue, scope: global}')),
    ({'rules': 'downstream_key: K'}, {'rules': 'downstream_key: {header: K, for: 6h}'}, 'downstream_key.for'),
    ({'rules': 'probe: {get: "/a/{id}", found: {status: 200}, give_up: 1m}'},
     {'rules': 'probe: {get: "/a/{id}", found: {status: 200}, give_up: 1h}'}, 'probe.give_up'),
])
def test_check_warns_until_the_risk_is_addressed(tmp_path, risky, remedy, fix):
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


@pytest.mark.parametrize('literal', [
    probe("/a?$filter=Ref%20eq%20'{id}'&$top=1&$expand=b($select=c;$top=1)"), probe('/a({id})/$value?$id=1'),
    probe('/a?id[$eq]={id}&filter[sum]=1'), probe('/a/{id}:sum?q=type:id'), probe('/Claim/{id}/$my-status'),
    probe('/a/{id}?price=$5&at=10:30'),
    {'route': '/$batch'}, {'route': '/files/{id}/$value'}, {'route': '/Patient/$member-match'},
    when("matches: '/v1/admin/'"), when(r"matches: '^CORP\\dave$'"), when(r"matches: '^CORP\\\w+|^C:\\.*'"),
])
def test_literal_text_gets_no_warning(tmp_path, literal):
    file = tmp_path / 'gate.yaml'
    file.write_text(configuration(**literal))
    result = command('config', 'check', file)
    assert (result.returncode, result.stderr) == (0, '')


def test_start_up_and_reload_log_warnings(start_gate):
    gate = start_gate(config=configuration(upstream='credential: s'))
    line = json.loads(gate.wait_log('anyone who can reach', seconds=30))
    assert (line['level'], line['event']) == ('warning', 'config-warning')
    gate.reload(configuration(rules='lock: {on: [id]}'))
    assert 'config-warning' in gate.wait_log('lock rule of pay', seconds=30)
