"""--only and `undeclared: record` for the tools of remote and wrapped servers, and for the gateway's own."""
import json
import sys

import pytest

from harness.mcp import SERVER, Client, operation, outcome, text
from harness.remote_mcp import JSON, SSE, RemoteClient, event, message, open_stream, returns, send_chunks, tool
from harness.upstream import Hold, drop, held
from harness.waiting import WAIT_SECONDS, eventually

from .test_task import without_key
from .test_writes import states

pytestmark = without_key

BY = ('--only', 'tool:write by invoice')
ACTION = {'tool': 'bank/write', 'fields': {'invoice': {'type': 'string', 'required': True}},
          'unique': {'by': ['invoice']}}
ERROR = {'result': {'isError': True, 'content': [{'type': 'text', 'text': 'timed out'}]}}


class Remote:
    def __init__(self, shell, remote):
        self.shell, self.remote, self.effects = shell, remote, remote.calls
        remote.pages = [[tool('write'), tool('typed'), tool('look', readOnlyHint=True)]]

    def file(self, action=ACTION, **settings):
        return self.shell.configure(upstreams={'bank': {'url': self.remote.url + '/mcp', 'hosts': [self.remote.host]}},
                                    mcp_servers={'bank': {'upstream': 'bank'}}, undeclared='record',
                                    actions={'pay': action}, **settings)

    def start(self, *options, task=None, token='one'):
        self.run = self.shell.open('--host', self.remote.host, *options, *(('--task', task) if task else ()))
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
        return '--name', 'bank', *self.shell.configure(mcp_servers={'bank': {}}, undeclared='record',
                                                       actions={'pay': action}, **settings)

    def start(self, *options, task=None, token='one', **variables):
        shell = self.shell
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
    """Also in a task, and whatever the tool's hints and the other options say."""
    bank.start(*BY, '--only', 'tool:look by invoice', '--read', 'tool:*', '--idempotent', 'tool:*', task='t')
    for name in ('write', 'look'):
        first = bank.call(name, invoice='a')
        assert outcome(bank.call(name, invoice='A ')) == 'created'
        for more in ({}, {'note': 'again'}, {'meta': {'io.counterfoil/token': name}},
                     {'counterfoil_operation': operation(first)['id'], 'counterfoil_retry': 'again'}):
            repeat = bank.call(name, invoice='a', **more)
            assert is_result_of(first, repeat) and 'counterfoil_confirm' not in json.dumps([repeat, bank.tools])
    refused = bank.call(amount=1)
    assert refused['isError'] and 'field invoice' in text(refused)
    assert bank.call('Write', invoice='a')['isError'] and bank.effects() == 4


@pytest.mark.parametrize('has_file', [False, True])
def test_unsupported_form_is_refused_only_if_it_may_hide_a_named_tool(shell, remote, has_file):
    """A batch, a protocol task, invalid Unicode and a second name."""
    bank = Remote(shell, remote)
    client = bank.start(*(bank.file() if has_file else (*BY, '--read', 'POST /*'))).client
    for name, status in (('write', 400), ('typed', 200)):
        for content in ([client.call_message('look'), client.call_message(name)], client.call_message(name, task={}),
                        client.call_message(name, arguments={'invoice': '\ud83d'})):
            assert client.send(content).status == status
    twice = json.dumps(client.call_message('typed', other='write')).replace('other', 'name')
    assert client.send(twice).status == 400 and remote.calls() == 4


def test_unnamed_calls_run_unchanged_and_are_recorded(bank, shell):
    """With a key and in a restarted task too. --guard keeps its rule."""
    for _ in range(2):
        bank.start('--only', 'tool:pay by invoice', '--guard', 'tool:typed', task='t')
        for meta in ({}, {'io.counterfoil/token': 'k'}):
            assert bank.call(meta=meta, reply={'result': {'content': []}}) == {'content': []}
        assert bank.call(reply=ERROR) == ERROR['result']
    bank.call('look')
    assert sorted(states(shell)) == ['completed'] * 4 + ['failed'] * 2
    assert [outcome(bank.call('typed')) for _ in range(2)] == ['created', 'possible-repeat'] and bank.effects() == 8


@pytest.mark.parametrize('media_type', [JSON, SSE])
def test_report_of_tool_calls(shell, remote, media_type):
    """It lists repeats, rejections, changed fields and only the pattern that matched nothing."""
    remote.media_type = media_type
    bank = Remote(shell, remote).start(*BY, '--only', 'tool:wirte by invoice')
    assert bank.tools == remote.pages[0]
    for arguments in ({'invoice': 'a'}, {'invoice': 'a', 'note': 'again'}, {}):
        bank.call(**arguments)
    remote.on('tools/call', drop())
    with pytest.raises(ConnectionError):
        bank.call('typed')
    bank.call('typed')
    summary, report = bank.run.end(), '\n'.join(bank.run.report)
    assert '5 writes' in summary and report.count('matched nothing') == 1
    assert all(part in report for part in ("--only 'tool:typed'", 'tool:wirte', 'business-key-missing', 'fields'))


def test_recorded_result_does_not_wait_for_its_streams_end(shell, remote):
    """Some servers keep the stream open."""
    client, hold = Remote(shell, remote).start(*BY).client, Hold()

    def linger(exchange):
        open_stream(exchange)
        send_chunks(exchange, event(remote.response_to(exchange.request.json())))
        held(hold, drop())(exchange)
    remote.on('tools/call', linger)
    assert 'result' in next(client.begin('typed').messages()) and states(shell) == ['completed']
    hold.release()


def test_cancellation_of_an_unnamed_call_reaches_the_server(shell, remote):
    """The retry runs."""
    client, hold = Remote(shell, remote).start(*BY).client, remote.hold()
    pending = client.begin('typed')
    hold.wait_entered()
    assert client.send(message(method='notifications/cancelled', params={'requestId': pending.content['id']})).status
    pending.close()
    assert client.call('typed') and remote.received('notifications/cancelled')
    wrapped = shell.connect(*BY)
    id = wrapped.begin('typed', hold=1)
    eventually(shell.effects)
    wrapped.send(method='notifications/cancelled', params={'requestId': id})
    eventually(lambda: shell.received('cancelled') and states(shell).count('unknown') == 2)
    hold.release()


def test_wrapper_passes_unsupported_forms_of_unnamed_calls(shell):
    """Those of a named tool, or of one that needs approval, are refused."""
    client = shell.connect(*BY, '--approve', 'look')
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
    client = shell.connect('--name', 'bank', *shell.configure(
        mcp_servers={'bank': {}}, undeclared='record', actions={'pay': action, 'typo': {'tool': 'bank/wirte'}}))
    refusal = {'result': {'isError': True, 'content': [{'type': 'text', 'text': invalid}]}}
    assert client.call(invoice='a', reply=refusal)['isError']
    assert [outcome(client.call(invoice='a')) for _ in 'ab'] == ['created', 'reused']
    eventually(lambda: 'the action typo matches none' in shell.wrapper_log.read_text())
    assert 'action pay' not in shell.wrapper_log.read_text()


def test_oversized_named_call_is_refused(bank, shell):
    bank.start(*BY, *shell.configure(limits={'max_body': '4KiB'}))
    assert 'Raise limits.max_body' in text(bank.call(invoice='a', memo='x' * 8192)) and bank.effects() == 0


def test_own_request_tool_names_an_operation(shell, plain):
    client = shell.attach('--upstream', plain.url, '--only', 'op:pay by order')
    for n, method in enumerate(('pay', 'lock') * 2):
        body = {'jsonrpc': '2.0', 'id': n, 'method': method, 'params': {'order': 1}}
        assert not client.call('counterfoil_request', method='POST', path='/rpc', body=body)['isError']
    assert plain.by(lambda request: request.json()['method']) == {'pay': 1, 'lock': 2}
