"""Declared and recorded calls of the tools of remote and wrapped servers, and of the gateway's own."""
import json
import sys

import pytest

from harness.mcp import SERVER, Client, outcome, text
from harness.remote_mcp import JSON, SSE, RemoteClient, event, message, open_stream, returns, send_chunks, tool
from harness.upstream import Hold, drop, held
from harness.waiting import WAIT_SECONDS, eventually

from .files import declare
from .test_named import operation
from .test_writes import states

ACTION = {'tool': 'bank/write', 'unique': {'by': ['invoice']}, 'may_differ': ['note']}
ERROR = {'result': {'isError': True, 'content': [{'type': 'text', 'text': 'timed out'}]}}


class Remote:
    def __init__(self, shell, remote):
        self.shell, self.remote, self.effects = shell, remote, remote.calls
        remote.pages = [[tool('write'), tool('typed'), tool('look', readOnlyHint=True)]]

    def file(self, action=ACTION, **settings):
        return self.shell.declare(upstreams={'bank': {'url': self.remote.url + '/mcp', 'hosts': [self.remote.host]}},
                                  mcp_servers={'bank': {'upstream': 'bank'}}, undeclared='record',
                                  **{'actions': {'pay': action}, **settings})

    def start(self, *options, task=None, token='one'):
        self.run = self.shell.open(*options or self.file(), *(('--task', task) if task else ()))
        self.client = RemoteClient(self.run, self.remote, token=token).connect()
        self.tools = self.client.tools()
        return self

    def call(self, name='write', meta=None, **arguments):
        if 'reply' in arguments:
            self.remote.on('tools/call', returns(**arguments['reply']))
        return self.client.ask('tools/call', name=name, arguments=arguments, _meta=meta or {}).result()


class Wrapped:
    def __init__(self, shell):
        self.shell, self.effects = shell, shell.effects

    def file(self, action=ACTION, **settings):
        return '--name', 'bank', *self.shell.declare(mcp_servers={'bank': {}}, undeclared='record',
                                                     **{'actions': {'pay': action}, **settings})

    def start(self, *options, task=None, token='one', **variables):
        shell, options = self.shell, options or self.file()
        env = shell.open('--task', task, '--host', '127.0.0.1:1').env if task else shell.variables
        self.client = Client([shell.binary, 'mcp', *options, '--wrap', '--', sys.executable, '-IS', SERVER, shell.home],
                             cwd=shell.home, env={**env, 'BANK_TOKEN': token, **variables})
        shell.clients.append(self.client)
        self.call = self.client.call
        self.tools = [each for page in '01' for each in self.client.request('tools/list', cursor=page)['tools']]
        return self


@pytest.fixture(params=['remote', 'wrapped'])
def bank(request, shell, remote):
    return Remote(shell, remote) if request.param == 'remote' else Wrapped(shell)


def is_result_of(first, second):
    return not second.get('isError') and second['content'][0] == first['content'][0]


@pytest.mark.every_case
def test_key_alone_decides(bank):
    """Also in a task, and whatever the tool's hints say."""
    bank.start(*bank.file(actions={'pay': ACTION, 'look': {**ACTION, 'tool': 'bank/look'}}), task='t')
    for name in ('write', 'look'):
        first = bank.call(name, invoice='a')
        assert outcome(bank.call(name, invoice='A ')) == 'created'
        for more in ({}, {'note': 'again'}, {'meta': {'io.counterfoil/token': name}}):
            repeat = bank.call(name, invoice='a', **more)
            assert is_result_of(first, repeat) and 'counterfoil_confirm' not in json.dumps([repeat, bank.tools])
    refused = bank.call(amount=1)
    assert outcome(refused) == 'business-key-missing' and 'invoice' in text(refused)
    assert bank.call('Write', invoice='a')['isError'] and bank.effects() == 4


def test_unsupported_form_is_refused_only_if_it_may_hide_a_named_tool(shell, remote):
    """A batch, a protocol task, invalid Unicode and a second name."""
    client = Remote(shell, remote).start().client
    for name, status in (('write', 400), ('typed', 200)):
        for content in ([client.call_message('look'), client.call_message(name)], client.call_message(name, task={}),
                        client.call_message(name, arguments={'invoice': '\ud83d'})):
            assert client.send(content).status == status
    twice = json.dumps(client.call_message('typed', other='write')).replace('other', 'name')
    assert client.send(twice).status == 400 and remote.calls() == 4


def test_unnamed_calls_run_unchanged_and_are_recorded(bank, shell):
    """With a key and in a restarted task too."""
    for _ in range(2):
        bank.start(*bank.file({**ACTION, 'tool': 'bank/typed'}), task='t')
        for meta in ({}, {'io.counterfoil/token': 'k'}):
            assert bank.call(meta=meta, reply={'result': {'content': []}}) == {'content': []}
        assert bank.call(reply=ERROR) == ERROR['result']
    bank.call('look')
    assert sorted(states(shell)) == ['completed'] * 4 + ['failed'] * 2
    assert bank.effects() == 7


@pytest.mark.parametrize('media_type', [JSON, SSE])
def test_report_of_tool_calls(shell, remote, media_type):
    """It lists repeats, rejections, changed fields and only the action that matched nothing."""
    remote.media_type = media_type
    bank = Remote(shell, remote)
    bank.start(*bank.file(actions={'pay': ACTION, 'typo': {**ACTION, 'tool': 'bank/wirte'}}))
    assert bank.tools == remote.pages[0]
    for arguments in ({'invoice': 'a'}, {'invoice': 'a', 'note': 'again'}, {}):
        bank.call(**arguments)
    remote.on('tools/call', drop())
    with pytest.raises(ConnectionError):
        bank.call('typed')
    bank.call('typed')
    summary, report = bank.run.end(), '\n'.join(bank.run.report)
    assert '5 writes' in summary and report.count('matched nothing') == 1
    for part in 'tool: "bank/typed"', 'action typo', 'business-key-missing', 'It differs in note':
        assert part in report


def test_recorded_result_does_not_wait_for_its_streams_end(shell, remote):
    """Some servers keep the stream open."""
    client, hold = Remote(shell, remote).start().client, Hold()

    def linger(exchange):
        open_stream(exchange)
        send_chunks(exchange, event(remote.response_to(exchange.request.json())))
        held(hold, drop())(exchange)
    remote.on('tools/call', linger)
    assert 'result' in next(client.begin('typed').messages()) and states(shell) == ['completed']
    hold.release()


def test_cancellation_of_an_unnamed_call_reaches_the_server(shell, remote):
    """The retry runs."""
    client, hold = Remote(shell, remote).start().client, remote.hold()
    pending = client.begin('typed')
    hold.wait_entered()
    assert client.send(message(method='notifications/cancelled', params={'requestId': pending.content['id']})).status
    pending.close()
    assert client.call('typed') and remote.received('notifications/cancelled')
    wrapped = shell.connect(*Wrapped(shell).file())
    id = wrapped.begin('typed', hold=1)
    eventually(shell.effects)
    wrapped.send(method='notifications/cancelled', params={'requestId': id})
    eventually(lambda: shell.received('cancelled') and states(shell).count('unknown') == 2)
    hold.release()


def test_wrapper_passes_unsupported_forms_of_unnamed_calls(shell):
    """Those of a named tool, or of one that needs approval, are refused."""
    client = shell.connect(*Wrapped(shell).file(actions={
        'pay': ACTION, 'look': {'tool': 'bank/look', 'approval': {'when': 'always'}}}))
    for name in ('write', 'look', 'typed'):
        client.send_line(json.dumps([message(id='b', method='tools/call', params={'name': name})]).encode())
        assert ('result' in client.receive(client.begin(name, invoice='\ud83d'))) == (name == 'typed')
    assert shell.effects() == len(states(shell)) == 2
    response = json.dumps([message(id='b', result={})])
    client.begin('typed', print=[response])
    assert client.lines.get(timeout=WAIT_SECONDS).decode().strip() == response


def test_action_declares_a_validation_error_and_a_misspelt_tool_is_reported(shell):
    invalid = 'Input validation error'
    action = {'tool': 'bank/write', 'unique': {'by': ['invoice']},
              'failed_when': [{'at': '/content/0/text', 'contains': invalid}]}
    client = shell.connect('--name', 'bank', *shell.declare(
        mcp_servers={'bank': {}}, undeclared='record', actions={'pay': action, 'typo': {'tool': 'bank/wirte'}}))
    refusal = {'result': {'isError': True, 'content': [{'type': 'text', 'text': invalid}]}}
    assert client.call(invoice='a', reply=refusal)['isError']
    assert [outcome(client.call(invoice='a')) for _ in 'ab'] == ['created', 'replayed']
    eventually(lambda: 'the action typo matches none' in shell.wrapper_log.read_text())
    assert 'action pay' not in shell.wrapper_log.read_text()


def test_oversized_named_call_is_refused(bank, shell):
    bank.start(*bank.file(limits={'max_body': '4KiB'}))
    assert 'Raise limits.max_body' in text(bank.call(invoice='a', memo='x' * 8192)) and bank.effects() == 0


def test_own_request_tool_names_an_operation(shell, plain):
    actions = {'pay': operation('pay', route='POST /rpc')}
    client = shell.attach(*declare(shell, plain, actions, mcp={'request': ['default']}))
    for n, method in enumerate(('pay', 'lock') * 2):
        body = {'jsonrpc': '2.0', 'id': n, 'method': method, 'params': {'order': 1}}
        assert not client.call('counterfoil_request', method='POST', path='/rpc', body=body)['isError']
    assert plain.by(lambda request: request.json()['method']) == {'pay': 1, 'lock': 2}
