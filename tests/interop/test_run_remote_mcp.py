"""Real MCP clients, agent libraries and Streamable HTTP servers, directly and under `counterfoil run`.

The tests share Node.js processes: the servers, the direct clients and the clients under a run.
"""
import collections
import contextlib
import itertools
import json
import pathlib
import re
import subprocess
import uuid

import pytest

from declared import tools
from harness.certs import Certificates
from harness.mcp import Client, Host
from harness.run import Shell
from harness.waiting import eventually
from servers import installed

HERE = pathlib.Path(__file__).parent
MODERN = '2026-07-28'
SDKS, AGENTS = ('sdk-v1', 'sdk-v2'), ('ai-sdk', 'openai-agents')
CREATED = 'Created issue 1'

Stack = collections.namedtuple('Stack', 'client server revision sessions format auth')
TYPICAL = [Stack(*line.split()) for line in (
    'sdk-v1 v1 2025-03-26 stateless json token',
    'sdk-v1 v1 2025-11-25 sessions sse oauth',
    'sdk-v2 v2 2026-07-28 stateless sse oauth',
    'ai-sdk v1 2025-06-18 sessions json token',
    'openai-agents v2 2026-07-28 stateless json token')]
SERVERS = [('v2', MODERN, 'stateless'), *itertools.product(['v2'], ['2025-11-25'], ['sessions', 'stateless']),
           *itertools.product(['v1'], ['2025-03-26', '2025-06-18', '2025-11-25'], ['sessions', 'stateless'])]
STACKS = [Stack(client, *server, format, auth) for client, server, format, auth
          in itertools.product(SDKS + AGENTS, SERVERS, ['json', 'sse'], ['token', 'oauth'])
          if not (client == 'sdk-v1' and MODERN in server)]


def stacks(condition=lambda each: True, exhaustive=False):
    """Runs a test for each stack that meets the condition. Unless it is exhaustive, OAuth goes only with JSON."""
    return pytest.mark.parametrize('stack', [
        pytest.param(each, id='-'.join(each)) for each in STACKS
        if condition(each) and (exhaustive or each in TYPICAL or (each.auth == 'oauth') == (each.format == 'json'))])


def is_interactive(stack):
    """Whether an answer or a cancellation can reach a running tool."""
    return stack.client in SDKS and (stack.revision == MODERN or (stack.sessions, stack.format) == ('sessions', 'sse'))


class Scene:
    """A new server, and the clients that connect to it."""

    def __init__(self, servers, clients, stack):
        self.server, self.clients, self.stack = servers.request, clients, stack
        self.url = self.server('start', **stack._asdict())
        self.handshake = 'server/discover' if stack.revision == MODERN else 'initialize'

    def state(self, name):
        return self.server('state')[name]

    def send(self, method, **params):
        return self.clients.send(id=next(self.clients.ids), method=method, params=params)

    def begin_connecting(self):
        return self.send('connect', url=self.url, **self.stack._asdict())

    def connect(self):
        connection = self.clients.result(self.begin_connecting())
        assert isinstance(connection, int), connection

    def begin(self, name, title='a', connection=-1):
        return self.send('call', connection=connection, name=name, input={'title': title})

    def call(self, *arguments, **options):
        return self.clients.result(self.begin(*arguments, **options))

    def time_out(self, name):
        """The server has had its effect, and responds after `release`."""
        pending = self.begin(name, 'slow')
        eventually(lambda: self.state('waiting'))
        assert self.clients.request('expireTimeout') is None
        assert is_error(self.clients.result(pending))


def is_error(seen):
    """An SDK throws, and an agent library tells the model."""
    return isinstance(seen, dict) or bool(re.search('error|abort|timed out', seen, re.IGNORECASE))


def protect(shell, url, same_user=False):
    """Each run gets a file of its own, because an edit would also apply to the runs that have started."""
    file = shell.home / f'{uuid.uuid4()}.yaml'
    file.write_text(json.dumps({
        'version': 2, 'data': str(shell.data), 'mcp_servers': {'tracker': {'upstream': 'tracker'}},
        'upstreams': {'tracker': {'url': url, 'pause': False, 'same_user': same_user}},
        'actions': tools('tracker', 'create_issue')}))
    return '--config', file


@contextlib.contextmanager
def started(shell, command, options=()):
    argv = shell.argv(options, command) if options else command
    process = Client(argv, env=shell.variables, cwd=shell.home)
    shell.clients.append(process)
    yield process
    assert process.close() == 0


@pytest.fixture(scope='module')
def certs(tmp_path_factory):
    return Certificates(tmp_path_factory.mktemp('certs'))


@pytest.fixture(scope='module')
def shell(tmp_path_factory, certs):
    shell = Shell(tmp_path_factory.mktemp('home'))
    shell.variables.update(NODE_EXTRA_CA_CERTS=str(certs.ca), OPENAI_AGENTS_DISABLE_TRACING='1')
    yield shell
    shell.stop()


@pytest.fixture(scope='module', params=[False, True], ids=['direct', 'protected'])
def is_protected(request):
    return request.param


@pytest.fixture(scope='module')
def servers(shell, certs):
    with started(shell, [installed('node'), HERE / 'remote_mcp/servers.mjs', certs.certificate, certs.key]) as process:
        yield process


def start_clients(shell, servers, is_protected, same_user):
    origin = servers.request('start', **TYPICAL[0]._asdict()).partition('/trackers/')[0]
    options = is_protected and protect(shell, origin, same_user)
    return started(shell, [installed('node'), HERE / 'remote_mcp/clients.mjs'], options)


@pytest.fixture(scope='module')
def clients(shell, servers, is_protected):
    with start_clients(shell, servers, is_protected, same_user=False) as process:
        yield process


@pytest.fixture(scope='module')
def clients_of_one_user(shell, servers, is_protected):
    with start_clients(shell, servers, is_protected, same_user=True) as process:
        yield process


@pytest.fixture
def scene(servers, clients, stack):
    yield Scene(servers, clients, stack)
    servers.request('release')
    assert clients.request('close') is None


@stacks(exhaustive=True)
def test_retry_after_a_timeout(scene, is_protected):
    """Directly, it creates a second issue. The agent reads while the first call still runs."""
    scene.connect()
    scene.time_out('create_issue')
    assert scene.call('backlog') == '1 open'
    retry = scene.begin('create_issue', 'slow')
    scene.server('release')
    effects = 1 if is_protected else 2
    assert scene.clients.result(retry).splitlines()[-1] == f'Created issue {effects}'
    assert scene.state('issues') == ['slow'] * effects and scene.state('revision') == scene.stack.revision


@stacks()
def test_intended_repeat(scene, is_protected):
    """Under `run`, it is refused once."""
    scene.connect()
    assert scene.call('create_issue') == CREATED
    seen = scene.call('create_issue')
    if is_protected:
        assert CREATED in seen and 'possible-repeat' in seen and scene.state('issues') == ['a']
        seen = scene.call('create_issue')
    assert seen == 'Created issue 2' and scene.state('issues') == ['a', 'a']


@stacks()
def test_connecting_and_reading_after_failures(scene):
    """The handshake and a read get a 5xx, and a write 429. A read that timed out is not replayed."""
    scene.server('inject', step=scene.handshake, fault=503)
    scene.clients.result(scene.begin_connecting())
    scene.connect()
    scene.time_out('backlog')
    scene.server('release')
    for name, status in (('backlog', 502), ('create_issue', 429)):
        scene.server('inject', step='tools/call', fault=status)
        assert is_error(scene.call(name))
    assert scene.call('create_issue') == CREATED
    assert [scene.call('backlog', title) for title in ('slow', 'a', 'a')] == ['1 open'] * 3


@stacks()
def test_three_agents_at_once(scene):
    """They send the same handshake and the same request ids."""
    scene.server('inject', step=scene.handshake, fault='wait')
    pending = [scene.begin_connecting() for _ in range(3)]
    eventually(lambda: scene.state('waiting') == 3)
    scene.server('release')
    connections = [scene.clients.result(each) for each in pending]
    assert all(each in connections for each in range(3)), connections
    reads = [scene.begin('backlog', connection=each) for each in connections]
    assert [scene.clients.result(each) for each in reads] == ['0 open'] * 3
    writes = {title: scene.begin('create_issue', title, each) for title, each in zip('abc', connections)}
    seen = {title: scene.clients.result(each) for title, each in writes.items()}
    assert [seen[title] for title in scene.state('issues')] == [f'Created issue {number}' for number in (1, 2, 3)]


@stacks(lambda each: each.client in SDKS and each.format == 'sse')
@pytest.mark.parametrize('name, expected', [('backlog', '0 open'), ('create_issue', CREATED)], ids=['read', 'write'])
def test_progress(scene, name, expected):
    """It arrives while the tool works."""
    scene.connect()
    pending = scene.begin(name, 'slow')
    eventually(lambda: scene.clients.request('progress') == [1, 2])
    scene.server('release')
    assert scene.clients.result(pending) == expected


@stacks(is_interactive)
def test_questions(scene, is_protected):
    """As a request of the server, or in 2026-07-28 as `input_required`. A declined write can be made again.

    The tool reports the refusal as a success, so under `run` that takes one more call.
    """
    scene.connect()
    for name, action, expected in (('create_issue', 'decline', 'Declined'), ('create_issue', 'accept', CREATED),
                                   ('backlog', 'decline', 'Declined'), ('backlog', 'accept', '1 open')):
        pending = scene.begin(name, 'ask')
        scene.clients.request('answer', action=action)
        assert scene.clients.result(pending) == expected
        if is_protected and (name, action) == ('create_issue', 'decline'):
            assert 'possible-repeat' in scene.call(name, 'ask')


@stacks(lambda each: is_interactive(each) and each.auth == 'oauth', exhaustive=True)
def test_token_expires_during_a_question(servers, clients_of_one_user, stack):
    """The answer gets 401, and is sent again with a new token. In 2026-07-28, that needs `same_user`."""
    scene = Scene(servers, clients_of_one_user, stack)
    scene.connect()
    pending = scene.begin('create_issue', 'ask')
    scene.clients.request('awaitQuestion')
    scene.server('expire', what='tokens')
    scene.clients.request('answer', action='accept')
    assert scene.clients.result(pending) == CREATED and scene.state('issues') == ['ask']
    assert scene.clients.request('close') is None


@stacks(is_interactive)
def test_cancelling_a_read(scene):
    """The tool is told to stop."""
    scene.connect()
    pending = scene.begin('backlog', 'slow')
    eventually(lambda: scene.state('waiting'))
    scene.clients.request('stop')
    assert 'Stopped by the user' in scene.clients.result(pending)['thrown']
    eventually(lambda: scene.state('cancelled') == 1)
    assert scene.call('backlog') == '0 open'


@stacks(lambda each: is_interactive(each) and each.revision == '2025-11-25')
def test_server_closes_the_stream_before_its_result(scene):
    """The result comes on the resumed stream."""
    scene.connect()
    assert [scene.call(name, 'poll') for name in ('create_issue', 'backlog')] == [CREATED, '1 open']


@stacks(lambda each: each.sessions == 'sessions' and each.client in SDKS)
def test_expired_session(scene):
    """The client gets the 404, and its call runs in a new session."""
    scene.connect()
    scene.server('expire', what='sessions')
    assert 'Not Found' in scene.call('create_issue')['thrown']
    scene.connect()
    assert scene.call('create_issue') == CREATED and scene.state('issues') == ['a']


@stacks(lambda each: each.auth == 'oauth')
def test_expired_token(scene):
    """The client gets the 401, refreshes its token and sends the call again."""
    scene.connect()
    scene.server('expire', what='tokens')
    assert scene.call('create_issue') == CREATED
    assert [scene.call('backlog') for _ in range(2)] == ['1 open'] * 2 and 'refresh' in scene.state('grants')


@stacks(lambda each: each.auth == 'oauth')
def test_retry_with_a_refreshed_token(scene, is_protected):
    """Under `run` it is refused, without the first result."""
    scene.connect()
    scene.time_out('create_issue')
    scene.server('expire', what='tokens')
    assert scene.call('backlog') == '1 open'
    scene.server('release')
    seen = scene.call('create_issue', 'slow')
    assert ('Counterfoil' if is_protected else 'Created issue 2') in seen and CREATED not in seen
    assert len(scene.state('issues')) == (1 if is_protected else 2)


@stacks(lambda each: each.auth == 'oauth' and each in TYPICAL)
@pytest.mark.parametrize('step', ['register', 'token'])
def test_signing_in_after_a_failure(scene, step):
    """The second attempt registers the same client again."""
    scene.server('inject', step=f'/{step}', fault=503)
    assert is_error(scene.clients.result(scene.begin_connecting()))
    scene.connect()
    assert scene.call('create_issue') == CREATED and scene.state('grants') == ['code']


@pytest.mark.parametrize('sessions', ['sessions', 'stateless'])
@pytest.mark.parametrize('format', ['json', 'sse'])
def test_python_sdk(shell, tmp_path, is_protected, sessions, format):
    """Its client gives up without a cancellation or a disconnect, so the retry may be held and shown the result."""
    python, issues = installed('python'), tmp_path / 'issues'
    server = subprocess.Popen([python, HERE / 'remote_mcp/python_server.py', tmp_path, sessions, format],
                              env=shell.variables, stdout=subprocess.PIPE)
    shell.processes.append(server)
    url = f'http://localhost:{int(server.stdout.readline())}/mcp'
    with started(shell, [python, HERE / 'mcp_driver.py'], is_protected and protect(shell, url)) as client:
        client.request('open', url=url)
        first = client.begin('create_issue', title='a')
        eventually(issues.exists)
        client.request('abort')
        assert is_error(client.result(first))
        retry = client.begin('create_issue', title='a')
        (tmp_path / 'release').touch()
        effects = 1 if is_protected else 2
        assert f'Created issue {effects}' in client.result(retry) and issues.read_text() == 'a\n' * effects


@stacks(lambda each: each in TYPICAL)
def test_restart_is_replayed(shell, host, servers, stack):
    """Each run has a new client process and MCP session. With OAuth it also has a new token."""
    scene = Scene(servers, None, stack)
    file = host.configure(
        version=2, mcp_servers={'tracker': {'upstream': 'tracker'}},
        upstreams={'tracker': {'url': scene.url, 'same_user': stack.auth == 'oauth'}},
        actions={'create': {'tool': 'tracker/create_issue', 'unique': {'by': ['title']}}})
    for _ in range(2):
        with started(shell, [installed('node'), HERE / 'remote_mcp/clients.mjs'], file) as scene.clients:
            scene.connect()
            assert scene.call('create_issue') == CREATED
            assert scene.clients.request('close') is None
    assert scene.state('issues') == ['a']


def test_declared_tool_works_if_both_sides_know_a_newer_revision(shell: Shell, host: Host, servers: Client,
                                                                 is_protected: bool) -> None:
    """Directly they agree on it, and the retry is a second issue."""
    stack = {**TYPICAL[2]._asdict(), 'auth': 'token', 'revisions': ['2099-01-01', MODERN]}
    url = servers.request('start', **stack)
    file = host.configure(version=2, upstreams={'tracker': {'url': url}},
                          mcp_servers={'tracker': {'upstream': 'tracker'}},
                          actions={'create': {'tool': 'tracker/create_issue', 'unique': {'by': ['title']}}})
    command = [installed('node'), HERE / 'remote_mcp/clients.mjs']
    with started(shell, command, is_protected and file) as agent:
        assert agent.request('connect', url=url, **stack) == 0
        seen = [agent.request('call', connection=0, name='create_issue', input={'title': title}) for title in 'aba']
    state = servers.request('state')
    assert seen[:2] == [CREATED, 'Created issue 2']
    assert state['revision'] == (MODERN if is_protected else '2099-01-01')
    assert state['issues'] == list('ab' if is_protected else 'aba')
