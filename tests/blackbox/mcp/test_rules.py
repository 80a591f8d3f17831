"""Actions and server settings on wrapped tools, counted at the server."""
import json

import pytest

from harness.mcp import NO_CONFIRM, PER_CONTENT, operation, outcome, text, time_out
from harness.people import Person
from harness.rules import op_json
from harness.waiting import eventually

NO_WAIT = {'io.counterfoil/wait': 0}
REF = {'ref': {'type': 'string', 'required': True}}
UNIQUE = {'by': ['ref']}
ALWAYS = {'when': 'always'}
SEARCH = {'call': 'look', 'with': {'find': '{ref}'}, 'found': {'at': '/structuredContent/items/0'},
          'absent': {'empty': '/structuredContent/items'}}
PROBE = {**SEARCH, 'settle': '0s', 'every': '100ms'}
ERROR = {'result': {'isError': True, 'content': [{'type': 'text', 'text': 'smtp timed out'}]}}


def settings(server=None, general=None, **rules):
    return {'version': 2, 'undeclared': 'record', 'mcp_servers': {'mail': server or {}},
            'actions': {'mail.send': {'tool': 'mail/write', 'fields': REF, **PER_CONTENT, **rules}}, **(general or {})}


@pytest.fixture
def mail(host, start_gate):
    """Starts a gateway as host.gate, and returns a client of the server `mail`."""
    def start(env=None, **options):
        host.gate = start_gate(config=json.dumps(settings(**options)), env=env)
        return connect(host)
    yield start
    host.release()


def connect(host):
    client = host.connect('--name', 'mail', '--data', host.gate.data)
    client.request('initialize', protocolVersion='2025-11-25')
    client.send(method='notifications/initialized')
    return client


def calls(host, tool='write'):
    params = [json.loads(line)['params'] for line in host.received('tools/call')]
    return [each['arguments'] for each in params if each['name'] == tool]


def stored(host, result):
    return host.gate.operator(f'/api/operations/{operation(result)["id"]}').json()


def test_business_key_stops_a_reworded_retry(host, mail):
    client = mail(unique=UNIQUE, may_differ=['body', 'hold'])
    first = client.begin(ref='a', hold=1)
    eventually(host.effects)
    second = client.begin(ref='a', body='reworded')
    assert outcome(client.call(meta=NO_WAIT, ref='a')) == 'running'
    host.release()
    first, second = client.result(first), client.result(second)
    assert outcome(second) == 'replayed' and second['content'][0] == first['content'][0] and 'isError' not in second
    assert outcome(client.call(ref='a', hold=1)) == 'replayed'
    assert outcome(client.call(body='no ref')) == 'command-invalid'
    assert outcome(client.call('WRITE', ref='a')) == 'request-malformed'
    assert host.effects() == 1


@pytest.mark.slow
@pytest.mark.parametrize('rules, state, effects', [
    ({}, 'unknown', 1), ({'errors': 'final'}, 'failed', 2),
    ({'failed_when': [{'at': '/content/0/text', 'is': 'smtp timed out'}]}, 'failed', 2)])
def test_error_keeps_the_business_key_unless_it_is_final(host, mail, rules, state, effects):
    client = mail(unique=UNIQUE, **rules)
    result = client.call(ref='a', reply=ERROR)
    assert operation(result)['state'] == state and 'smtp timed out' in text(result)
    client.call(ref='a')
    assert host.effects() == effects


def test_resolved_error_is_not_replayed_as_the_result(host, mail):
    client = mail()
    id = operation(client.call(ref='a', reply=ERROR))['id']
    assert host.run('op', 'resolve', id, '--happened', '--why', 'seen', '--data', host.gate.data).returncode == 0
    result = client.call(ref='a', reply=ERROR)
    assert operation(result)['problem'] == 'response-not-retained' and 'smtp' not in json.dumps(result)
    assert host.effects() == 1


def test_lock_refuses_a_second_write(host, mail):
    client = mail(lock={'on': ['ref']}, **NO_CONFIRM)
    holder = client.call(meta=NO_WAIT, ref='a', hold=1)
    locked = client.call(ref='a')
    assert outcome(locked) == 'locked' and operation(holder)['id'] in text(locked)
    assert outcome(client.call(ref='b')) == 'created' and host.effects() == 2


def test_calls_that_omit_a_locked_field_share_a_lock(mail):
    client = mail(fields={'to': {'type': 'string'}}, lock={'on': ['to']}, **NO_CONFIRM)
    client.call(meta=NO_WAIT, hold=1)
    assert (outcome(client.call(n=1)), outcome(client.call(to='ann'))) == ('locked', 'created')


def test_lock_queues_writes_in_order(host, mail):
    client = mail(lock={'on': ['ref'], 'held': 'queue'}, **NO_CONFIRM)
    client.call(meta=NO_WAIT, ref='a', n=1, hold=1)
    assert outcome(client.call(meta=NO_WAIT, ref='a', n=2)) == 'queued'
    last = client.begin(ref='a', n=3)
    host.release()
    result = client.result(last)
    assert outcome(result) == 'created' and result['structuredContent'] == {'ok': True}
    assert [each['n'] for each in calls(host)] == [1, 2, 3]


def test_budget_limits_spending(host, mail):
    amount = {'amount': {'type': 'money', 'currency': 'EUR', 'unit': 'minor', 'required': True}}
    client = mail(general={'actions': {
        'pay': {'tool': 'mail/typed', 'fields': amount, **PER_CONTENT,
                'opens_budget': {'id': '/structuredContent/id', 'amount': 'amount'}},
        'refund': {'tool': 'mail/write', 'fields': {**REF, **amount}, **PER_CONTENT,
                   'budget': {'of': 'ref', 'amount': 'amount'}}}})
    client.call('typed', amount=100, reply={'result': {'content': [], 'structuredContent': {'id': 'p1'}}})
    assert [outcome(client.call(ref='p1', amount=n)) for n in (60, 50, 40)] == ['created', 'budget-exceeded', 'created']
    assert [each['amount'] for each in calls(host)] == [60, 40]


def test_approved_call_waits_for_its_server(host, mail):
    asked = mail(approval=ALWAYS).call(meta=NO_WAIT, ref='a', big=2**53 + 1)
    id = operation(asked)['id']
    assert outcome(asked) == 'awaiting_approval' and asked['isError'] and 'structuredContent' not in asked
    assert f'counterfoil approve {id} --data {host.gate.data}' in text(asked)
    host.gate.kill9()
    host.gate.start()
    assert Person(host.gate).approve(id).status == 200
    eventually(lambda: stored(host, asked)['state'] == 'queued')  # running while the dispatcher looks for the server
    assert host.effects() == 0
    client = connect(host)
    eventually(host.effects)
    result = client.call(ref='a', big=2**53 + 1)
    assert outcome(result) == 'replayed' and result['structuredContent'] == {'ok': True}
    assert calls(host) == [{'ref': 'a', 'big': 2**53 + 1}]


def test_approved_call_never_reaches_the_server_of_another_account(host, mail):
    asked = mail(approval=ALWAYS).call(meta=NO_WAIT, ref='a')
    host.gate.kill9()
    host.gate.start()
    host.env['COUNTERFOIL_KEY'] = host.gate.key('other', 'bot')['key']
    connect(host)
    Person(host.gate).approve(operation(asked)['id'])
    host.gate.wait_log('not attached for this account')
    assert host.effects() == 0


def test_denied_call_never_runs(host, mail):
    client = mail(approval=ALWAYS)
    Person(host.gate).deny(operation(client.call(meta=NO_WAIT, ref='a'))['id'])
    results = [client.call(ref='a') for _ in range(2)]
    assert [outcome(result) for result in results] == ['denied'] * 2
    assert outcome(client.call(meta=NO_WAIT, ref='b')) == 'awaiting_approval'
    assert 'not today' in text(results[0]) and host.effects() == 0


def test_probe_finds_a_write_after_a_crash(host, mail):
    ref = 'a "b" & {ref}=é'
    client = mail(unique=UNIQUE, fields={**REF, 'hold': {'type': 'integer'}},
                  probe={**PROBE, 'with': {'find': '{ref}', 'more': {'n': ['{hold}', '#{hold}', 5, None]}}})
    first = client.call(meta=NO_WAIT, ref=ref, hold=1)
    eventually(host.effects)
    host.gate.kill9()
    host.gate.start()
    client = connect(host)
    eventually(lambda: stored(host, first)['state'] == 'completed')
    result = client.call(ref=ref, hold=1)
    assert outcome(result) == 'replayed' and 'sent-1' in text(result) and not result['isError']
    assert result['structuredContent'] == {'id': 'sent-1', 'ref': ref}
    assert calls(host, 'look') == [{'find': ref, 'more': {'n': [1, '#1', 5, None]}}] and len(calls(host)) == 1


def test_absent_write_is_sent_again_by_a_retry(host, mail, clock):
    client = mail(clock.env, probe=PROBE, timeout='1s')
    first = time_out(host, clock, client, ref='a', hold=1, lost=1)
    eventually(lambda: stored(host, first)['state'] == 'queued')
    host.gate.reload(json.dumps(settings(probe=PROBE)))
    host.gate.wait_log('"reloaded"')
    host.release()
    assert operation(client.call(ref='a', hold=1, lost=1))['id'] == operation(first)['id']
    eventually(lambda: len(calls(host)) == 2)


def test_failing_probe_proves_nothing(host, mail):
    empty = {'result': {'isError': True, 'structuredContent': {'items': []}}}
    client = mail(unique=UNIQUE, probe={**PROBE, 'with': {'find': '{ref}', 'reply': empty}})
    assert [outcome(client.call(ref='a', reply=ERROR)) for _ in range(3)] == ['unknown'] * 3
    assert eventually(lambda: calls(host, 'look')) and len(calls(host)) == 1


@pytest.mark.parametrize('content, field', [
    ({'items': [], 'scroll': {'bookmark': 'g1'}}, '/structuredContent/scroll/bookmark'),
    ({'items': [{'id': 'theirs', 'topic': 'b'}]}, 'ref')])
def test_probe_needs_evidence(host, mail, content, field):
    reply = {'result': {'content': [], 'structuredContent': content}}
    client = mail(unique=UNIQUE, probe={**PROBE, 'with': {'find': '{ref}', 'reply': reply}})
    results = [client.call(ref='a', reply=ERROR) for _ in range(3)]
    assert [outcome(result) for result in results] == ['unknown'] * 3 and len(calls(host)) == 1
    assert op_json(host.gate, 'probe', operation(results[0])['id'])['field'] == field


def test_lookup_finds_what_another_tool_made(host, mail):
    client = mail(unique=UNIQUE, lookup=SEARCH)
    client.call('typed', ref='a')
    found = client.call(ref='a')
    assert outcome(found) == 'reused' and 'sent-1' in text(found)
    assert outcome(client.call(ref='b')) == 'created' and calls(host) == [{'ref': 'b'}]


def test_a_wrapper_needs_the_name_of_its_server(host, mail):
    mail()
    for name in ((), ('--name', 'mial')):
        assert host.connect('--data', host.gate.data, *name).wait_exit() == 2


def test_server_timeout(host, mail, clock):
    client = mail(clock.env, server={'timeout': '1s'})
    assert outcome(time_out(host, clock, client, ref='a', hold=1)) == 'unknown'


@pytest.mark.slow
@pytest.mark.parametrize('undeclared, effects', [('deny', 0), ('keyed', 1), ('record', 2), ('pass', 2)])
def test_undeclared_applies_to_other_tools(host, mail, undeclared, effects):
    client = mail(general={'undeclared': undeclared})
    for tool in ('write', 'typed') * 2:
        client.call(tool, {'io.counterfoil/token': tool}, ref='a')
    assert (len(calls(host)), len(calls(host, 'typed'))) == (1, effects)


@pytest.mark.parametrize('options, message', [
    ({'tool': 'post/send'}, 'unknown MCP server `post`'),
    ({'general': {'actions': {'a.b': {'route': 'POST /a'}, 'a_b': {'route': 'POST /b'}}}}, 'the MCP tool a_b')])
def test_invalid_configuration(host, options, message):
    # tests/unit/config/check/test_reports.c has more cases.
    ran = host.run('config', 'check', host.configure(**settings(**options))[1])
    assert ran.returncode != 0 and message in ran.stdout + ran.stderr
