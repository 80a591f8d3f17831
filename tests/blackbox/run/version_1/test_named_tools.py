"""--only and `undeclared: record` for the tools of remote and wrapped servers, and for the gateway's own."""
import base64
import json
import sys

import pytest

from harness.mcp import SERVER, Client, operation, outcome, text
from harness.remote_mcp import JSON, SSE, RemoteClient, message, returns, tool
from harness.upstream import answer, drop
from harness.waiting import WAIT_SECONDS, eventually

from .test_isolation import approve
from .test_task import without_key
from .test_writes import states

pytestmark = without_key

BY = ('--only', 'tool:write by invoice')
ACTION = {'tool': 'bank/write', 'fields': {'invoice': {'type': 'string', 'required': True}},
          'unique': {'by': ['invoice']}}
DECLINED = {'result': {'content': [{'type': 'text', 'text': '{"ok": false}'}]}}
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


def test_only_a_definite_failure_frees_the_key(bank):
    """A tool may return an error after it has paid."""
    bank.start(*BY, '--only', 'tool:typed', task='t')
    for name in ('write', 'write', 'typed', 'typed'):
        assert bank.call(name, invoice='a', reply=DECLINED)['content'] == DECLINED['result']['content']
    assert outcome(bank.call(invoice='a')) == 'created'
    for invoice, reply in (('b', ERROR), ('c', {'error': {'code': -32603, 'message': 'timed out'}})):
        assert 'timed out' in text(bank.call(invoice=invoice, reply=reply))
        retry = bank.call(invoice=invoice)
        assert outcome(retry) == 'unknown' and 'until it is resolved' in text(retry)
    assert bank.effects() == 7


@pytest.mark.parametrize('meta', [{}, {'io.counterfoil/token': 'k'}])
def test_new_token_gets_the_result_only_in_the_task_or_project(bank, meta):
    """No token pays again."""
    first = bank.start(*BY, task='t').call(meta=meta, invoice='a')
    assert is_result_of(first, bank.start(*BY, task='t', token='two').call(meta=meta, invoice='a'))
    refused = bank.start(*BY, token='two').call(meta=meta, invoice='a')
    assert refused['isError'] and 'from: project' in text(refused) and text(first) not in json.dumps(refused)
    bank.start(*bank.file(accounts={'from': 'project'}), token='three')
    assert is_result_of(first, bank.call(meta=meta, invoice='a')) and bank.effects() == 1


@pytest.mark.slow
def test_key_survives_a_move_to_a_file(bank):
    """A wrapped server gets its name only then."""
    first = bank.start(*BY).call(invoice='a')
    assert is_result_of(first, bank.start(*bank.file()).call(invoice='a', note='again')) and bank.effects() == 1


def test_another_user_or_destination_is_refused(shell, remote):
    """Even in the same task."""
    bank, results = Remote(shell, remote).start(*BY, task='t'), []
    for user in ('ann', 'bob'):
        bank.client.headers['Authorization'] = 'Basic ' + base64.b64encode(f'{user}:pw'.encode()).decode()
        results += [bank.call(invoice='a'), Wrapped(shell).start(*BY, task='t', BANK_HOST=user).call(invoice='a')]
    assert list(map(outcome, results)) == ['created'] * 2 + ['business-key-taken'] * 2
    assert remote.calls() == shell.effects() == 1


def test_probe_uses_the_new_token(shell, remote):
    """The run that lost the result has ended."""
    bank = Remote(shell, remote)
    probe = {'call': 'look', 'with': {'invoice': '{invoice}'}, 'found': {'at': '/structuredContent/items/0'},
             'absent': {'empty': '/structuredContent/items'}, 'settle': '0s', 'every': '1h'}
    file = bank.file({**ACTION, 'probe': probe}, accounts={'from': 'project'})
    remote.on('tools/call', drop())
    assert outcome(bank.start(*file).call(invoice='a')) == 'unknown'
    eventually(lambda: remote.calls() > 1)
    bank.run.end()
    remote.on('tools/call', returns(result={'content': [], 'structuredContent': {'items': [{'invoice': 'a'}]}}))
    bank.start(*file, token='two')
    eventually(lambda: not bank.call(invoice='a', note='again').get('isError'))
    calls = remote.received('tools/call')
    assert [call.json()['params']['name'] for call in calls].count('write') == 1
    assert calls[-1].get('Authorization') == 'Bearer two'


@pytest.mark.slow
def test_call_without_a_key_is_guarded_and_exact(bank):
    """Another task's identical call is a new one."""
    options = ('--only', 'tool:look', '--only', 'tool:write', '--repeatable', 'tool:write')
    first = bank.start(*options, task='t').call('look', n=1)
    assert outcome(bank.call('look', n=1)) == 'possible-repeat'
    assert [outcome(bank.call()) for _ in range(2)] == ['created'] * 2
    assert outcome(bank.start(*options, task='t').call('look', n=2)) == 'created'
    assert is_result_of(first, bank.call('look', n=1)) and outcome(bank.call()) == 'replayed'
    assert outcome(bank.start(*options, task='u').call('look', n=1)) == 'created' and bank.effects() == 5


def test_pattern_for_the_url_names_its_write_tools(shell, remote):
    """The handshake and reads still pass."""
    bank = Remote(shell, remote).start('--only', 'POST /mcp by invoice')
    assert is_result_of(bank.call(invoice='a'), bank.call(invoice='a', note='again'))
    assert bank.call('look') != bank.call('look')
    assert bank.client.send([bank.client.call_message('write')]).status == 400 and remote.calls() == 3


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


def test_only_lifts_no_approval_or_denial(shell):
    """An approved call keeps its key after an error."""
    bank = Wrapped(shell).start(*BY, '--approve', 'write', '--approve', 'typed')
    asked = bank.call(invoice='a', reply=ERROR)
    assert outcome(asked) == outcome(bank.call('typed')) == 'awaiting_approval'
    approve(shell, next(each for each in shell.ask('op', 'list')['operations'] if each['id'] == operation(asked)['id']))
    eventually(lambda: 'unknown' in states(shell))
    bank.start(*BY, *shell.configure(undeclared='deny'))
    assert bank.call(invoice='b')['isError'] and bank.call('typed', n=1)['isError'] and bank.effects() == 1


def test_wrapper_reports_a_pattern_that_protects_nothing(shell, plain):
    """A tool on the list's second page counts as a match."""
    options = ('--only', 'look by id', '--only', 'wirte')
    client = shell.connect(*options)
    client.call()
    shell.attach('--upstream', plain.url, '--only', 'pay').request('tools/list')
    eventually(lambda: all(f"'tool:{name}' matches none" in shell.wrapper_log.read_text() for name in ('wirte', 'pay')))
    assert 'look' not in shell.wrapper_log.read_text() and outcome(client.call('look', id=1)) == 'created'
    listed = shell.run('mcp', 'tools', *options, '--', sys.executable, SERVER, shell.home)
    kinds = dict(line.split()[:2] for line in listed.stdout.splitlines())
    assert (kinds['look'], kinds['write']) == ('guarded', 'recorded') and 'wirte' in listed.stderr
    misused = shell.run('mcp', '--only', 'POST /pay', '--wrap', '--', 'true')
    assert misused.returncode == 2 and 'add --host' in misused.stderr


def test_wrapper_names_its_servers_requests(shell, plain):
    """The tool and its other request run each time."""
    client = shell.attach('--host', plain.url.removeprefix('http://'), '--only', 'POST /pay by title', '--wrap', '--',
                          sys.executable, SERVER.parent.parent / 'mcp' / 'http_server.py', shell.home / 'log')
    for _ in range(2):
        result = client.call('create_issue', steps=[{'url': plain.url + path} for path in ('/log', '/pay')])
        assert not result.get('isError')
    assert (plain.effects('/log'), plain.effects('/pay')) == (2, 1)


def test_own_request_tool(shell, plain):
    """Its key is that of the same request under `run`."""
    client = shell.attach('--upstream', plain.url + '/v1', '--only', 'POST /v1/pay by id', '--only', 'POST /mail')

    def post(path, **body):
        return client.call('counterfoil_request', method='POST', path=path, body=body)
    plain.plan('/v1/pay', answer(402, works=False))
    assert post('/pay', id=1)['isError']
    assert is_result_of(post('/pay', id=1), post('/pay', id=1, note='again'))
    assert 'field id' in text(post('/pay')) and post('/PAY', id=1)['isError']
    assert [outcome(post('/mail')) for _ in range(2)] == ['created', 'possible-repeat']
    shell.open('--host', plain.url.removeprefix('http://'), '--only', 'POST /v1/pay by id').curl(
        plain.url + '/v1/pay', '-d', 'id=1')
    plain.plan('/v1/log', drop())
    assert [post('/log')['isError'] for _ in range(3)] == [True, False, False]
    assert (plain.effects('/v1/pay'), plain.effects('/v1/log')) == (1, 3) and states(shell).count('unknown') == 1


def test_own_write_without_a_key_belongs_to_its_task(shell, plain):
    """A restart gets its result, and another task sends it."""
    for task, expected in (('t', 'created'), ('t', 'replayed'), ('u', 'created')):
        client = Client([shell.binary, 'mcp', '--upstream', plain.url, '--only', 'POST /mail'], cwd=shell.home,
                        env=shell.open('--task', task, '--host', '127.0.0.1:1').env)
        shell.clients.append(client)
        assert outcome(client.call('counterfoil_request', method='POST', path='/mail', body={})) == expected
    assert plain.effects('/mail') == 2


def test_retry_with_a_new_token_waits_for_the_running_call(shell, remote):
    """The first client has timed out."""
    client = Remote(shell, remote).start('--only', 'tool:write by title').client
    hold = client.abandon('write')
    client.headers['Authorization'] = 'Bearer two'
    retry = client.begin('write')
    client.ask('ping').result()
    hold.release()
    assert retry.result()['content'][0]['text'] == 'result 1' and remote.calls() == 1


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


def test_oversized_named_call_is_refused(bank, shell):
    bank.start(*BY, *shell.configure(limits={'max_body': '4KiB'}))
    assert 'Raise limits.max_body' in text(bank.call(invoice='a', memo='x' * 8192)) and bank.effects() == 0


def test_own_request_tool_names_an_operation(shell, plain):
    client = shell.attach('--upstream', plain.url, '--only', 'op:pay by order')
    for n, method in enumerate(('pay', 'lock') * 2):
        body = {'jsonrpc': '2.0', 'id': n, 'method': method, 'params': {'order': 1}}
        assert not client.call('counterfoil_request', method='POST', path='/rpc', body=body)['isError']
    assert plain.by(lambda request: request.json()['method']) == {'pay': 1, 'lock': 2}


@pytest.mark.parametrize('by', ['', ' by id'])
def test_own_request_tool_does_not_resend_a_named_natural_action(shell, plain, by):
    client = shell.attach('--only', 'PUT /pay' + by, *shell.configure(
        upstreams={'default': {'url': plain.url}}, mcp={'request': ['default']},
        actions={'put': {'route': 'PUT /pay', 'natural': True}}))
    plain.plan('/pay', drop())
    for _ in range(3):
        assert client.call('counterfoil_request', method='PUT', path='/pay', body={'id': 1})['isError']
    for _ in range(2):
        client.call('counterfoil_request', method='PUT', path='/pay', body={'id': 2})
    assert plain.by(lambda request: request.json()['id']) == {1: 1, 2: 1}
