"""Finding a write that has no action: by its default reference, or by a value in its stored response."""
import gzip
import json
import urllib.parse

import pytest

from harness.gate import command, files_of
from harness.mcp import Host
from harness.rules import op, op_json, resolve, ruled, said, text
from harness.run import Shell
from harness.upstream import answer, drop
from harness.waiting import eventually

SECRET = 'sk_live_' + 'a1B2' * 6
UUID = '38f4939c-ad7f-4cbe-ae54-30946daf8593'
GZIP = [('Content-Encoding', 'gzip')]


@pytest.fixture(scope='module')
def config_of_file(upstream):
    actions = {'admit': {'route': 'POST /admit', 'fields': {'diagnosis': text(secret=True)}}}
    return ruled(upstream, actions, undeclared='keyed', audit={'checkpoint_interval': '1s'})


def located(url, status=201):
    return answer(status, [('Location', url)], b'')


def write(gate, upstream, key, response, path='/things', account=None):
    """Returns the operation as an operator sees it."""
    upstream.plan(path, response)
    return gate.operator('/api/operations/' + gate.post(path, key, account=account, json={}).operation).json()


def search(gate, value, **more):
    response = gate.operator('/api/responses?' + urllib.parse.urlencode({'search': value, **more}))
    assert response.status == 200, response
    return response.json()


@pytest.mark.parametrize('response, reference', [
    (said({'customer': {'id': 'cus_1'}, 'note': '"id": 3}', 'id': 'pay_a'}), 'pay_a'),
    (said({'Id': 9007199254740993}), '9007199254740993'),
    (said({'data': {'id': UUID}}), UUID),
    (said({'id': 1, 'jsonrpc': '2.0', 'result': {'id': 'pay_b'}}), 'pay_b'),
    (answer(201, (), b' {\n"id" : "gid:\\/\\/shop\\/5"\n}'), 'gid://shop/5'),
    (answer(201, GZIP, gzip.compress(b'{"id": "pay_c"}')), 'pay_c'),
    (located(f'https://ann:{SECRET}@shop.test/pay/pay_d/?token={SECRET}#top'), 'pay_d'),
    (located(f'/keys/{SECRET}'), None),
    (located('https://ann:pw1@shop.test'), None),
    (located('/thanks', 200), None),
    (said({'id': SECRET}), None),
    (said({'id': 4242424242424242}), None),
    (said({'id': 'a\x1b[2J'}), None),
    (said({'id': None, 'items': [{'id': 1}]}), None),
    (said({'id': 'not_found'}, 404), None),
    (answer(201, (), b'{"id": 12'), None),
])
def test_default_reference(gate, upstream, token, response, reference):
    operation = write(gate, upstream, token, response)
    assert (operation['reference'], operation['host']) == (reference, f'127.0.0.1:{upstream.port}')


@pytest.mark.parametrize('name, reference', [
    ('session', None), ('sign-in', None), ('login.cgi', None), ('loginCustomer', None), ('auth-with-password', None),
    ('auth-service', UUID), ('pre-auth', UUID), ('log-entries', UUID)])
def test_the_id_of_a_session_is_not_a_reference(gate, upstream, token, name, reference):
    assert write(gate, upstream, token, said({'id': UUID}), f'/api/{name}')['reference'] == reference


def test_an_operator_may_give_two_edits_the_same_reference(gate, upstream, token):
    write(gate, upstream, token, said({'id': 'edited_1'}))
    lost = write(gate, upstream, token + '-2', drop())['id']
    resolve(gate, lost, 'happened')
    assert op_json(gate, 'reference', lost, 'edited_1', '--why', 'checked')['reference'] == 'edited_1'


def test_only_whole_visible_values_match(gate, upstream, token):
    body = {'voucher': 'INV-70', 'total': 1249.5, 'name': 'Jörg "J" Öz', 'note': 'Paid\nORD/9.', 'plain': SECRET,
            'password': 'hunter2', 'diagnosis': 'measles', 'env': [{'name': 'API_TOKEN', 'value': 'opensesame'}]}
    headers = [*GZIP, ('Location', '/beds/bed_4?token=letmein')]
    made = write(gate, upstream, token, answer(201, headers, gzip.compress(json.dumps(body).encode())), '/admit')
    for value in ('INV-70', '1249.5', 'Jörg "J" Öz', 'ORD/9', 'bed_4'):
        assert search(gate, value)['matches'] == [made['id']], value
    absent = search(gate, 'nothing')
    assert absent['matches'] == []
    for value in ('INV-7', '70', '1249', 'voucher', SECRET, 'hunter2', 'measles', 'opensesame', 'letmein', '••••'):
        assert search(gate, value) == absent, value
    assert not any(SECRET.encode() in content for _, content in files_of(gate.data))
    assert gate.operator('/api/responses?search=').status == 400


def test_a_whole_visible_path_segment_matches(gate, upstream, token):
    made = write(gate, upstream, token, said({'ok': True}), f'/contacts/ann%40mail.example/subs/{SECRET}')
    [found] = op_json(gate, 'explain', 'ann@mail.example', '--responses')['operations']
    assert found['id'] == made['id']
    for value in 'mail.example', SECRET, '••••':
        assert search(gate, value)['matches'] == [], value


def test_pages_of_large_responses_miss_and_repeat_nothing(gate, upstream, token, account):
    made = [write(gate, upstream, f'{token}-{n}', said({'password': 'x' * 200_000, 'batch': 'B-1'}), account=account)
            for n in range(9)]
    ids, scope = [operation['id'] for operation in reversed(made)], made[0]['account']
    assert search(gate, 'B-1', account=scope) == {'matches': ids, 'read': 9, 'unreadable': 0, 'next': None}
    first = search(gate, 'B-1', limit=2)
    assert (first['matches'], search(gate, 'B-1', cursor=first['next'])['matches']) == (ids[:2], ids[2:])
    assert search(gate, 'B-1', state='failed')['matches'] == []


def test_only_operators_search_and_the_audit_log_records_it(gate, upstream, token):
    write(gate, upstream, token, said({'invoice': 'INV-private'}))
    for role in ('approver', 'auditor', 'operator'):
        key = gate.key('other', role, role)['key']
        response = gate.admin('/api/responses?search=INV-private', headers=[('Authorization', 'Bearer ' + key)])
        assert response.status == (200 if role == 'operator' else 403)
        done = command('op', 'explain', 'INV-private', '--data', gate.data, env={'COUNTERFOIL_KEY': key})
        assert done.returncode == 1
        assert ('Searched 0 stored' if role == 'operator' else 'responses were not searched') in done.stderr
    entries = eventually(lambda: gate.operator('/api/audit?event=responses_searched&account=other').json()['entries'])
    assert '0 read, 0 matched' in entries[0].values() and 'INV-private' not in str(entries)


def test_explain_says_what_it_could_not_search(gate, upstream, token, account):
    scope = write(gate, upstream, token, said({'invoice': 'INV-lost'}), account=account)['account']
    lost = write(gate, upstream, token + '-2', drop(), account=account)['id']
    write(gate, upstream, token + '-3', answer(201, GZIP, b'broken'), '/other', account)
    report = op_json(gate, 'explain', 'INV-lost', '--account', scope)
    assert (report['responses'], report['identical']) == ({'read': 1, 'unreadable': 2, 'partial': False}, [lost])
    shown = op(gate, 'explain', 'INV-lost', '--account', scope).stdout
    assert f'{lost}  unknown' in shown and 'no result to search: 2' in shown and 'twice' not in shown


def test_responses_can_be_searched_although_an_index_matches(gate, upstream, token, account):
    write(gate, upstream, token, said({'id': 'INV-own'}), '/invoices', account)
    write(gate, upstream, token + '-2', said({'invoice': 'INV-own'}), account=account)
    assert 'add --responses' in op(gate, 'explain', 'INV-own').stdout
    assert op(gate, 'explain', 'INV-own', '--responses').stdout.count(': 1 operation, 1 completed') == 2


def test_tool_results_are_found(tmp_path, request):
    host = Host(tmp_path)
    request.addfinalizer(host.stop)
    actions = {'order': {'tool': 'shop/create_order', 'unique': {'per': 'content'}}}
    client = host.connect('--name', 'shop', *host.configure(version=2, mcp_servers={'shop': {}}, actions=actions))
    order = json.dumps({'id': 'ord_1', 'invoice': 'INV-tool', 'password': 'swordfish'}, indent=1)
    client.call('create_order', reply={'result': {'content': [{'type': 'text', 'text': order}]}})
    client.call('create_order', reply={'result': {'content': [{'type': 'text', 'text': 'Paid INV-tool.'}],
                                                  'structuredContent': {'id': 'ord_2'}}})
    assert [found['reference'] for found in op_json(host, 'explain', 'INV-tool')['operations']] == ['ord_1', 'ord_2']
    assert op(host, 'explain', 'swordfish').returncode == 1
    client.call('create_order', reply={'result': {'content': [{'type': 'text', 'text': order}]}})
    shown = eventually(lambda: 'possible-repeat' in (printed := op(host, 'explain', 'ord_1').stdout) and printed)
    assert 'blocked' not in shown.lower() and host.effects() == 2


def test_a_payment_made_twice_under_run_is_found_after_the_gateway_has_exited(upstream, tmp_path, request):
    shell = Shell(tmp_path)
    request.addfinalizer(shell.stop)
    options = shell.configure(version=2, upstreams={'default': {'url': upstream.url}})
    for number, invoice in enumerate(('INV-7', 'INV-7', 'INV-8'), 1):
        upstream.plan('/payments', said({'id': f'pay_{number}', 'invoice': invoice}, 201))
        shell.under(options, ('curl', '-sd', f'invoice={invoice}', upstream.url + '/payments'))
    assert upstream.effects('/payments') == 3
    assert shell.run('stop').returncode == 0
    for value in ('INV-7', 'pay_1', 'pay_2'):
        shown = shell.run('op', 'explain', value).stdout
        assert shown.startswith('The same request was executed twice.') and 'pay_1' in shown and 'pay_2' in shown
        assert 'pay_3' not in shown and ('Searched 3 stored responses' in shown) == (value == 'INV-7')
    assert shell.run('op', 'explain', 'pay_3').stdout.startswith('1 operation, 1 completed')
    newest = shell.run('op', 'list').stdout.splitlines()[1].split()
    assert (newest[8], newest[-1]) == (f'127.0.0.1:{upstream.port}', 'pay_3')


@pytest.mark.parametrize('size', [1, 2000], ids=['small', 'over max_body'])
def test_recorded_writes_are_the_same_request_only_if_nothing_differs(start_gate, upstream, path, size):
    gate = start_gate(config=ruled(upstream, {}, undeclared='record', limits={'max_body': '1KiB'}))
    first = {'method': 'POST', 'target': path, 'body': b'a' * size}
    changes = [{}, {'body': b'b' * size}, {'target': path + '?b'}, {'method': 'PATCH'}, {'headers': {'X-Shop': 'b'}},
               {}]
    for change in changes:
        assert gate.request(**first | change).status == 201
    eventually(lambda: len(op_json(gate, 'list', '--state', 'completed')['operations']) == len(changes))
    newest = op_json(gate, 'list')['operations'][0]['id']
    assert op(gate, 'explain', newest).stdout.startswith('The same request was executed twice.')
