"""Which tool calls run, counted at the wrapped server, and what their callers are told."""
import json
import shlex

import pytest

from harness.mcp import operation, outcome, text, time_out
from harness.waiting import eventually

KEY = 'io.counterfoil/token'
NO_WAIT = {'io.counterfoil/wait': 0}


def test_retry_after_cancellation_gets_the_result(host, client):
    first = client.begin(hold=1)
    eventually(host.effects)
    client.send(method='notifications/cancelled', params={'requestId': first})
    retry = client.begin(hold=1)
    assert outcome(client.call(meta=NO_WAIT, hold=1)) == 'running'
    host.release()
    result = client.result(retry)
    assert outcome(result) == 'replayed' and 'isError' not in result
    assert result['structuredContent'] == {'ok': True} and operation(result)['id'] in result['content'][0]['text']
    assert outcome(client.call(hold=1)) == 'possible-repeat'
    assert (host.effects(), host.received('cancelled'), client.unclaimed) == (1, [], [])


def test_identical_call_is_refused_with_the_earlier_result(host, client):
    first = client.call(a=1, b=2)
    assert outcome(first) == 'created' and len(first['content']) == 1
    host.stop_gateway()
    second = host.connect().call(b=2.0, a=1, counterfoil_operation=None, counterfoil_retry='')
    assert outcome(second) == 'possible-repeat' and operation(second)['retry']['advice'] == 'stop'
    assert second['isError'] and 'structuredContent' not in second and text(first) in text(second)
    assert host.effects() == 1


def test_other_server_tool_or_arguments_are_another_write(host, client):
    results = [client.call(n=2**53), client.call(n=2**53 + 1), client.call('typed', n=2**53),
               client.call('a/b é'), host.connect('--name', 'other').call(n=2**53)]
    assert [outcome(result) for result in results] == ['created'] * 5
    assert host.effects() == 5


def test_program_keys(host, client):
    first = client.call(meta={KEY: 'a'}, counterfoil_operation='ignored')
    replay = client.request('tools/call', name='write', idempotencyKey='a')
    assert outcome(replay) == 'replayed' and replay['content'][:1] == first['content']
    assert outcome(client.call(meta={KEY: 'a'}, n=1)) == 'conflict'
    assert outcome(client.call()) == 'possible-repeat'
    assert outcome(client.call(meta={KEY: 'b'})) == 'created'
    generated = operation(client.call(n=2))['token']
    assert outcome(client.call(meta={KEY: generated}, n=2)) == 'replayed'
    assert host.effects() == 3


def test_invalid_writes_are_refused(host, client):
    for result in [client.call(meta={KEY: 'a b'}), client.call(meta={KEY: 7}), client.call(meta={KEY: ''}),
                   client.request('tools/call', name='write', idempotencyKey='a', _meta={KEY: 'b'}),
                   client.call(counterfoil_operation='op_' + '0' * 26),
                   client.call(counterfoil_retry='again'), client.call(counterfoil_retry='twice'),
                   client.call(meta={'io.counterfoil/wait': 'long'})]:
        assert result['isError'] and operation(result)['outcome'] == 'refused'
        assert operation(result)['retry']['advice'] == 'fix'
    assert host.effects() == 0


def test_reads_pass_until_the_tool_changes(host):
    client = host.connect('--read', 'other', '--read', 'search_*')
    assert not any('_meta' in client.call(tool) for tool in ['look', 'search_mail'] * 2)
    assert (host.effects(), len(host.received('tools/list'))) == (4, 2)
    client.call(make_look_write=1)
    assert [outcome(client.call('look')) for _ in range(2)] == ['created', 'possible-repeat']


def test_server_errors(host, client):
    cases = [({'result': {'content': [], 'isError': True}}, 'failed'),
             ({'result': {'resultType': 'input_required', 'requestState': 's'}}, 'failed'),
             ({'result': {'resultType': 'task'}}, 'unknown'), ({'result': 7}, 'unknown'),
             ({'result': {}, 'error': {'code': -32603, 'message': 'broken'}}, 'unknown')]
    for reply, state in cases * 2:
        result = client.call(reply=reply)
        assert result['isError'] and operation(result)['state'] == state
    error = {'code': -32602, 'message': 'bad arguments'}
    for _ in range(2):
        assert client.receive(client.begin(meta={KEY: 'a'}, reply={'error': error}))['error'] == error
    assert host.effects() == len(cases) + 1


@pytest.mark.parametrize('tool, verdict, expected', [('write', '--happened', ('replayed', False, 1)),
                                                     ('typed', '--happened', ('replayed', True, 1)),
                                                     ('write', '--did-not', ('unknown', True, 2))])
def test_the_printed_command_resolves_an_unknown_write(host, client, tool, verdict, expected):
    reply = {'result': 7}
    printed = shlex.split(text(client.call(tool, reply=reply)).splitlines()[1])[1:]
    assert host.run(*printed).returncode == 2  # it carries no verdict
    resolved = host.run(*printed, verdict, '--why', 'checked')
    assert resolved.returncode == 0, resolved.stderr
    result = client.call(tool, reply=reply)
    assert (outcome(result), result.get('isError', False), host.effects()) == expected


def test_timeout_is_unknown(host, clock):
    host.use(clock)
    client = host.connect(*host.configure(mcp={'timeout': '1s', 'repeat_window': '0s'}))
    assert [outcome(time_out(host, clock, client, hold=1)), outcome(client.call(hold=1))] == ['unknown'] * 2
    client.request('ping')
    assert host.effects() == 1


def test_large_result_is_relayed_but_not_stored(host, client):
    assert len(text(client.call(meta={KEY: 'a'}, pad=2**21))) > 2**21
    assert operation(client.call(meta={KEY: 'a'}, pad=2**21))['problem'] == 'response-not-retained'
    assert host.effects() == 1


def test_accounts_are_separate(host, client):
    id = operation(client.call())['id']
    created = host.run('key', 'create', '--account', 'acme', '--agent', 'bot', '--role', 'agent', '--json')
    host.env['COUNTERFOIL_KEY'] = json.loads(created.stdout)['key']
    other = host.connect()
    assert other.request('ping')['key'] is None
    assert 'id' not in operation(other.call(counterfoil_operation=id))
    assert (outcome(other.call()), host.effects()) == ('created', 2)
    host.env['COUNTERFOIL_KEY'] = 'wrong'
    assert host.connect().wait_exit() == 1


def test_history_and_audit_log(host):
    client = host.connect(server=['--password=hunter2', *'a' * 40])
    id = operation(client.call(meta={'io.counterfoil/task': 'deploy-7'}))['id']
    client.call()
    host.stop_gateway()
    key = (host.data / 'keys' / 'audit.vkey').read_text().strip()
    verified = host.run('audit', 'verify', '--state', host.data, '--vkey', key)
    assert verified.returncode == 0, verified.stdout + verified.stderr
    assert id in host.run('audit', 'show', '--json', '--task', 'deploy-7').stdout
    assert not any(b'hunter2' in file.read_bytes() for file in host.data.rglob('*') if file.is_file())
    shown = json.loads(host.run('op', 'show', id, '--json').stdout)
    assert [attempt['outcome'] for attempt in shown['attempts']] == ['created', 'refused']
