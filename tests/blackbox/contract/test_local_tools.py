"""Version 2 for a wrapped MCP server, and for the gateway's own tools."""
import json
import sys

import pytest

from harness.mcp import operation, text
from harness.run import Shell
from harness.upstream import Upstream, answer
from harness.waiting import WAIT_SECONDS, eventually
from run.conftest import one_system_root  # noqa: F401

BY_REF = {'unique': {'by': ['ref']}}
FIELDS = {'ref': {'type': 'string', 'required': True}}
ERROR = {'isError': True, 'content': [{'type': 'text', 'text': 'smtp timed out'}]}
KEY = {'io.counterfoil/token': 'key-1'}


def verdict(result):
    """The problem type, which must come as an error, or else the outcome."""
    problem = operation(result).get('problem')
    assert not problem or result['isError'], result
    return problem or operation(result)['outcome']


def without_meta(result):
    return {name: value for name, value in result.items() if name != '_meta'}


def writes(shell):
    return [json.loads(line)['params']['name'] for line in shell.received('tools/call')].count('write')


@pytest.fixture
def shell(tmp_path):
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


@pytest.fixture
def api():
    server = Upstream()
    yield server
    server.stop()


def configure(shell, action=BY_REF, server=(), **more):
    return shell.configure(**{'version': 2, 'undeclared': 'record', 'mcp_servers': {'mail': dict(server)},
                              'actions': {'send': {'tool': 'mail/write', **action}}, **more})


def wrap(shell, file, *env, arguments=(), run=None):
    """`env` has the arguments of env(1), and `run` the options of an enclosing run."""
    enclosing = [] if run is None else [shell.binary, 'run', *file, *run, '--']
    return shell.connect(*file, '--name', 'mail', server=arguments, parent=[*enclosing, 'env', *env])


def test_restart_elsewhere_gets_the_unchanged_result(shell):
    """Neither the directory nor an unrelated variable or argument is a credential."""
    file = configure(shell)
    first = wrap(shell, file, 'MAIL_TOKEN=a', 'POD=1', 'SESSION_ID=1').call(ref='a', amount=49)
    client = wrap(shell, file, '-C', shell.home / 'tmp', 'MAIL_TOKEN=a', 'POD=worker-7d9f8b6c5-x2k4q', 'SESSION_ID=2',
                  'JOB_ID=9b1deb4d-3b7d-4bad-9bdd-2b0d7b3dcb6d', arguments=['--verbose'])
    second = client.call(ref='a', amount=49, meta={'progressToken': 5})
    assert verdict(second) == 'replayed' and without_meta(second) == without_meta(first)
    changed = client.call(ref='a', amount=490)
    assert verdict(changed) == 'request-differs' and 'may_differ: [amount]' in text(changed)
    assert verdict(client.call(amount=49)) == 'business-key-missing' and writes(shell) == 1


@pytest.mark.parametrize('variable, argument, with_same_user', [
    ('STRIPE_KEY={}', '', 'replayed'),
    ('DATABASE_URL=postgres://ann:{}@db.test/shop', '', 'replayed'),
    ('A=1', '--api-key {}', 'replayed'),
    ('API_URL=http://{}.test', '', 'other-caller'),
    ('A=1', '--env={}', 'other-caller'),
    ('A=1', 'http://{}.test/mcp?a=b', 'other-caller')])
def test_same_user_lifts_a_secret_but_no_destination(shell, variable, argument, with_same_user):
    """The refusal has neither the result nor the ID that would lead to it."""
    def call(value, **server):
        return wrap(shell, configure(shell, server=server), variable.format(value),
                    arguments=argument.format(value).split()).call(ref='a')

    first, second = call('test'), call('live')
    assert verdict(second) == 'other-caller' and text(first) not in str(second) and 'op_' not in str(second)
    assert verdict(call('live', same_user=True)) == with_same_user and writes(shell) == 1


def test_status_tool_does_not_find_a_write_of_another_credential(shell):
    """Neither in its list nor by the idempotency key, although the account is the same."""
    file = configure(shell)
    first, tools = wrap(shell, file, 'MAIL_TOKEN=a').call(meta=KEY, ref='a'), shell.attach(*file)
    shown = str([tools.call('counterfoil_status'), tools.call('counterfoil_status', token='key-1')])
    assert text(first) not in shown and operation(first)['id'] not in shown


def test_action_without_unique_needs_the_clients_key(shell):
    """Equal calls with two keys are two writes, and a key's failure is replayed."""
    file = configure(shell, {})
    client = wrap(shell, file)
    assert verdict(client.call()) == 'key-missing'
    assert [verdict(client.call(meta=KEY, reply={'result': ERROR})) for _ in range(2)] == ['created', 'replayed']
    assert verdict(client.call(meta=KEY)) == 'key-reused'
    assert verdict(wrap(shell, file, 'MAIL_TOKEN=b').call(meta=KEY, reply={'result': ERROR})) == 'other-caller'
    assert verdict(client.call(meta={'io.counterfoil/token': 'key-2'}, reply={'result': ERROR})) == 'created'
    assert writes(shell) == 2


@pytest.mark.parametrize('undeclared, calls, records', [('record', 6, 2), ('pass', 6, 0), ('deny', 4, 0)])
def test_name_makes_no_read_and_nothing_is_added_to_the_tools(shell, undeclared, calls, records):
    """Only `read` and readOnlyHint do. No call is matched by its content."""
    client = wrap(shell, configure(shell, {}, {'read': ['typed']}, undeclared=undeclared))
    assert 'counterfoil' not in json.dumps([client.request('tools/list'), client.request('tools/list', cursor='1')])
    for tool in ['look', 'typed', 'search_mail'] * 2:
        client.call(tool)
    assert shell.effects() == calls and len(shell.ask('op', 'list')['operations']) == records


@pytest.mark.parametrize('rules, reply, retry', [
    ({}, {'result': ERROR}, 'outcome-unknown'),
    ({}, {'error': {'code': -32603, 'message': 'broken'}}, 'outcome-unknown'),
    ({}, {'error': {'code': -32602, 'message': 'invalid'}}, 'created'),
    ({}, {'result': {'content': [], 'structuredContent': {'ok': False}}}, 'outcome-unknown'),
    ({'errors': 'final'}, {'result': ERROR}, 'created'),
    ({'succeeded_when': [{'at': '/structuredContent/id'}]}, {'result': {'content': []}}, 'outcome-unknown'),
    ({'succeeded_when': [{'at': '/structuredContent/id'}]}, {'result': {'structuredContent': {'id': 1}}}, 'replayed')])
def test_sender_gets_the_servers_own_response(shell, rules, reply, retry):
    """The outcome decides only what the retry gets."""
    client = wrap(shell, configure(shell, {**BY_REF, 'may_differ': ['reply'], **rules}))
    [(kind, value)] = reply.items()
    assert without_meta(client.receive(client.begin(ref='a', reply=reply))[kind]) == value
    assert verdict(client.call(ref='a')) == retry and writes(shell) == 1 + (retry == 'created')


def test_result_that_was_too_large_to_store_is_an_error_for_the_retry(shell):
    """Version 1 gave such a retry an empty success."""
    client = wrap(shell, configure(shell, {**BY_REF, 'max_response': '1KiB'}))
    assert len(text(client.call(ref='a', pad=5000))) > 5000
    assert verdict(client.call(ref='a', pad=5000)) == 'response-not-retained' and writes(shell) == 1


def test_cancelled_call_finishes_for_its_retry(shell):
    """Meanwhile a retry waits for tokens.max_wait, and not for mcp.wait."""
    client = wrap(shell, configure(shell, tokens={'max_wait': '100ms'}, mcp={'wait': '10m', 'timeout': '20m'}))
    request = client.begin(ref='a', hold=1)
    eventually(shell.effects)
    client.send(method='notifications/cancelled', params={'requestId': request, 'reason': 'timeout'})
    assert verdict(client.call(ref='a', hold=1)) == 'operation-running'
    shell.release()
    eventually(lambda: verdict(client.call(ref='a', hold=1)) == 'replayed')
    assert writes(shell) == 1


def test_question_reaches_the_user_once(shell):
    """The server's elicitation is relayed while the call runs."""
    client = wrap(shell, configure(shell))
    request = client.begin(ref='a', elicit=1)
    [sent] = eventually(lambda: shell.received('tools/call'))
    question = client.receive(json.loads(sent)['id'] + ' 0')
    client.send(id=question['id'], result={'action': 'accept'})
    assert text(client.result(request)) == text(client.call(ref='a', elicit=1)) and writes(shell) == 1


def test_approved_call_goes_to_the_restarted_server(shell):
    """The first server has gone, and the second has another environment."""
    file = configure(shell, {**BY_REF, 'approval': {'when': 'always'}}, tokens={'max_wait': '100ms'})
    first = wrap(shell, file, 'POD=1')
    assert verdict(first.call(ref='a')) == 'approval-pending'
    first.close()
    [pending] = shell.ask('op', 'list')['operations']
    assert shell.run('approve', pending['id'], '--yes', '--fingerprint', pending['fingerprint']).returncode == 0
    second = wrap(shell, file, 'POD=2')
    eventually(lambda: verdict(second.call(ref='a')) == 'replayed')
    assert writes(shell) == 1


def test_probe_goes_to_the_server_with_the_renewed_secret(shell):
    """Its finding is the retry's result."""
    probe = {'call': 'look', 'with': {'find': '{ref}'}, 'found': {'at': '/structuredContent/items/0'}, 'settle': '1h'}
    file = configure(shell, {**BY_REF, 'fields': FIELDS, 'probe': probe}, {'same_user': True})
    first = wrap(shell, file, 'MAIL_TOKEN=a')
    first.call(ref='a', reply={'result': ERROR})
    first.close()
    second = wrap(shell, file, 'MAIL_TOKEN=b')
    second.request('tools/list')
    result = second.call(ref='a', reply={'result': ERROR})
    assert verdict(result) == 'replayed' and 'sent-1' in text(result) and writes(shell) == 1


def test_wrapper_has_the_task_and_attempt_of_its_run(shell):
    """may_differ covers a rewording only in a new run."""
    file = configure(shell, {'unique': {'per': 'task'}, 'may_differ': ['memo']})
    assert verdict(wrap(shell, file).call(memo='a')) == 'business-key-missing'
    first = wrap(shell, file, run=['--task', 't1'])
    assert [verdict(first.call(memo=memo)) for memo in 'aab'] == ['created', 'replayed', 'request-differs']
    assert verdict(wrap(shell, file, run=['--task', 't1']).call(memo='b')) == 'replayed'
    assert verdict(wrap(shell, file, run=['--task', 't2']).call(memo='a')) == 'created' and writes(shell) == 2


def test_run_without_a_task_reports_its_wrappers_replays_and_refusals(shell):
    """The run's own variables do not make the server another caller."""
    file = configure(shell)
    wrap(shell, file).call(ref='a', amount=1)
    client = wrap(shell, file, run=[])
    assert [verdict(client.call(ref='a', amount=amount)) for amount in (1, 2)] == ['replayed', 'request-differs']
    client.close()
    report = shell.wrapper_log.read_text()
    assert 'replayed' in report.lower() and 'request-differs' in report and 'mail/write' in report, report


PAYING_SERVER = '''
import json, sys, urllib.request
for message in map(json.loads, sys.stdin):
    result = {'tools': []}
    if message['method'] == 'tools/call':
        body = json.dumps(message['params']['arguments']).encode()
        request = urllib.request.Request(sys.argv[1], body, {'Content-Type': 'application/json'})
        result = {'content': [{'type': 'text', 'text': urllib.request.urlopen(request).read().decode()}]}
    print(json.dumps({'jsonrpc': '2.0', 'id': message['id'], 'result': result}), flush=True)
'''


@pytest.mark.parametrize('is_nested', [False, True])
def test_servers_own_http_write_has_its_key(shell, api, is_nested):
    """Under the agent's run or the wrapper's own, two tool calls make one payment."""
    file = configure(shell, upstreams={'default': {'url': api.url}}, actions={
        'send': {'tool': 'mail/write', **BY_REF},
        'pay': {'route': 'POST /pay', 'unique': {'by': ['invoice']}, 'may_differ': ['ref']}})
    run = [shell.binary, 'run', *file, '--']
    client = shell.attach(*file, '--name', 'mail', '--wrap', '--', *(run if is_nested else []), sys.executable, '-c',
                          PAYING_SERVER, api.url + '/pay', parent=[] if is_nested else run)
    assert text(client.call(ref='a', invoice=7)) == text(client.call(ref='b', invoice=7)) and len(api.seen()) == 1


@pytest.mark.parametrize('undeclared, sent', [('record', 2), ('pass', 2), ('deny', 0)])
def test_own_tools(shell, api, undeclared, sent):
    """A tool and an HTTP request share their business key."""
    file = configure(shell, upstreams={'default': {'url': api.url}}, mcp={'request': ['default']}, actions={
        'pay': {'route': 'POST /pay', **BY_REF}, 'note': {'route': 'POST /note'}}, undeclared=undeclared)
    client = shell.attach(*file)
    assert 'counterfoil_retry' not in json.dumps(client.request('tools/list'))
    results = [client.call('pay', ref='a', amount=amount) for amount in (1, 1, 2)]
    assert list(map(verdict, results)) == ['created', 'replayed', 'request-differs']
    body = results[0]['structuredContent']['body']
    assert json.loads(shell.open(*file).curl('--json', '{"ref":"a","amount":1}', api.url + '/pay')[1]) == body
    status = client.call('counterfoil_status', operation=operation(results[0])['id'])
    assert status['structuredContent']['result']['body'] == body
    assert [verdict(client.call('note', meta)) for meta in ({}, KEY, KEY)] == ['key-missing', 'created', 'replayed']
    for _ in range(2):
        client.call('counterfoil_request', method='POST', path='/search')
    assert len(api.seen()) == 2 + sent
    api.default = answer(500)
    lost = client.call('pay', ref='b')
    assert verdict(lost) == 'outcome-unknown' and lost['structuredContent']['status'] == 500


def test_waiting_call_of_a_host_that_has_exited_is_not_sent(shell, start_gate):
    """Under `hold: 0s`, it would be sent as soon as the call that it waits for ends with an error."""
    gate = start_gate(config={'version': 2, 'undeclared': 'record', 'mcp_servers': {'mail': {}}, 'actions': {
        'send': {'tool': 'mail/write', 'unique': {'per': 'content', 'hold': '0s'}}}})
    first, second = (wrap(shell, ['--data', gate.data]) for _ in range(2))
    arguments = {'ref': 'a', 'hold': True, 'reply': {'result': ERROR}}
    id = first.begin(**arguments)
    eventually(lambda: writes(shell))
    second.begin(**arguments)
    gate.wait_gauge('waiters', 1)
    second.shut_down()
    gate.wait_gauge('waiters', 0)
    shell.release()
    assert first.result(id)['isError']
    gate.stop()
    assert writes(shell) == 1


@pytest.mark.parametrize('is_elsewhere', [False, True])
def test_run_fails_if_its_wrappers_write_is_not_finished(shell, api, is_elsewhere):
    """The resend of an own tool's write is rejected. The wrapper may have another data directory than its run."""
    probe = {'get': '/found?ref={ref}', 'found': {'status': 200}, 'absent': {'status': 404}, 'settle': '1ms',
             'every': '100ms'}
    file = configure(shell, upstreams={'default': {'url': api.url}}, actions={
        'pay': {'route': 'POST /pay', **BY_REF, 'probe': probe, 'finish': '10m'}})
    other = shell.home / 'other.yaml'
    other.write_text(json.dumps({'version': 2, 'data': str(shell.home / 'other')}))
    options = ('--config', other, '--host', 'api.example.test') if is_elsewhere else file
    api.plan('/pay', answer(500), answer(422))
    api.always('/found', answer(503))
    client = shell.attach(*file, parent=[shell.binary, 'run', *options, '--', 'env', '-u', 'COUNTERFOIL_DATA'])
    assert verdict(client.call('pay', ref='a')) == 'outcome-unknown'
    client.process.stdin.close()
    eventually(lambda: 'waiting for 1 write' in shell.wrapper_log.read_text())
    api.always('/found', answer(404))
    assert client.process.wait(WAIT_SECONDS) == 1 and len(api.seen('/pay')) == 2
    assert 'the run fails: 1 write' in shell.wrapper_log.read_text()
    shell.run('stop', '--data', shell.home / 'other')


def test_finding_that_is_no_object_is_replayed_as_text(shell):
    found = {'at': '/structuredContent/items/0', 'body': ['{result/id}']}
    probe = {'call': 'look', 'with': {'find': '{ref}'}, 'found': found, 'settle': '0s'}
    client = wrap(shell, configure(shell, {**BY_REF, 'fields': FIELDS, 'probe': probe}))
    client.request('tools/list')
    *_, result = (client.call(ref='a', reply={'result': ERROR}) for _ in range(2))
    assert not result.get('isError') and 'structuredContent' not in result, text(result)
    assert 'sent-1' in text(result) and writes(shell) == 1
