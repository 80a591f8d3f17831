"""A wrapped server's HTTP traffic goes through the proxy, however `mcp` and `run` are combined."""
import os
import pathlib
import signal
import sys

import pytest

from harness.gate import BINARY, config
from harness.mcp import SERVER, Client, is_alive, operation, outcome, text
from harness.upstream import Hold, held
from harness.waiting import WAIT_SECONDS, eventually

from .files import CONTENT, protect

POSTING = (sys.executable, pathlib.Path(__file__).with_name('posting_server.py'))
HOST = ('--host', 'localhost')
SETTINGS = {'mcp_servers': {'posting': {}}}  # a wrapper gets the file of its run only if that lists it
NO_WAIT = {'io.counterfoil/wait': 0}
# Hosts that pass on only HOME and PATH. The start-up hook adds its own variables to the second one's.
FILTER = ('sh', '-c', 'env -i HOME="$HOME" PATH="$PATH" "$@"; exit', 'sh')
HOOKED_FILTER = (sys.executable, '-c', 'import os, subprocess, sys\n'
                 'sys.exit(subprocess.call(sys.argv[1:], env={name: os.environ[name] for name in ("HOME", "PATH")}))')
WRAP = (BINARY, 'mcp', '--name', 'posting', '--wrap', '--')
WAYS = {
    'options': lambda options: (*WRAP[:-2], *options, *WRAP[-2:]),
    'run inside': lambda options: (*WRAP, BINARY, 'run', *options, '--'),
    'run outside': lambda options: (BINARY, 'run', *options, '--', *WRAP),
    'filtered': lambda options: (BINARY, 'run', *options, '--', *FILTER, *WRAP),
    'filtered with hooks': lambda options: (BINARY, 'run', *options, '--', *HOOKED_FILTER, *WRAP),
}
UNFILTERED = ['options', 'run inside', 'run outside']


def launch(shell, *argv, **variables):
    with open(shell.wrapper_log, 'ab') as log:
        shell.clients.append(Client(argv, cwd=shell.home, env={**shell.variables, **variables}, stderr=log))
    return shell.clients[-1]


def start(shell, way, *options, server=POSTING, **variables):
    return launch(shell, *WAYS[way](shell.with_file(options)), *server, **variables)


def with_tool(shell, **settings):
    """The options for a file that declares the tool create_issue of the server `posting`."""
    actions = {'create': {'tool': 'posting/create_issue', 'unique': CONTENT}, **settings.pop('actions', {})}
    return shell.declare(mcp_servers={'posting': {}}, actions=actions, **settings)


def files_of(client):
    return pathlib.Path(client.request('ping')['environment']['SYSTEM_WGETRC']).parent


def operations(shell, data=None):
    return shell.ask('op', 'list', '--data', data or shell.data)['operations']


@pytest.mark.parametrize('way', WAYS)
def test_both_layers_use_one_gateway_and_the_runs_options(shell, api, way):
    """The two calls differ, so only the action for the request can stop the second."""
    default, shell.data = shell.data, shell.home / 'elsewhere'
    client = start(shell, way, *protect(shell, api, unique={**CONTENT, 'for': '10m'}, **SETTINGS), *HOST)
    results = [client.call(url=api.url + '/x', client=each) for each in ('curl', 'hook')]
    assert [result['content'][0]['text'] for result in results] == ['201', '201']
    assert (api.effects('/x'), len(operations(shell)), default.exists()) == (1, 3, False)
    files = files_of(client)
    assert client.close() == 0
    eventually(lambda: ' writes, 1 replayed' in shell.wrapper_log.read_text())
    eventually(lambda: not files.exists())


@pytest.mark.slow
def test_data_directory_of_the_wrapper_reaches_a_nested_run(shell, api):
    default, shell.data = shell.data, shell.home / 'elsewhere'
    client = launch(shell, BINARY, 'mcp', *shell.declare(), '--wrap', '--', BINARY, 'run', *HOST, '--', *POSTING)
    assert text(client.call(url=api.url + '/x')) == '201'
    assert (len(operations(shell)), default.exists()) == (2, False)


@pytest.mark.slow
def test_profile_and_the_users_proxy_apply(shell, plain, user_proxy):
    client = start(shell, 'options', '--profile', 'github', http_proxy=user_proxy.url,
                   https_proxy=user_proxy.url.replace('ann', 'bob'))
    assert text(client.call(url=f'http://api.github.com:{plain.port}/repos/o/r/issues')) == '201'
    assert '/repos/o/r/issues' in [each['path'] for each in operations(shell)]
    assert len(user_proxy.targets()) == 1


@pytest.mark.parametrize('way', UNFILTERED)
def test_api_key_reaches_both_layers_and_not_the_server(shell, start_gate, plain, way):
    gate = start_gate(config=config(plain, version=2, **SETTINGS))
    key = gate.key('acme', 'bot')['key']
    client = start(shell, way, '--data', gate.data, '--host', '127.0.0.1', COUNTERFOIL_KEY=key)
    assert text(client.call(url=plain.url + '/x')) == '201'
    assert [each['account'] for each in gate.operator('/api/operations').json()['operations']] == ['acme', 'acme']
    assert key not in str(client.request('ping'))


def test_server_does_not_start_if_the_host_drops_a_variable_of_the_file(shell, plain):
    """Without the file, its tools would be unprotected."""
    options = shell.declare(upstreams={'api': {'url': '${API_URL}'}}, **SETTINGS)
    client = start(shell, 'filtered', *options, '--host', '127.0.0.1', API_URL=plain.url)
    assert client.process.wait(WAIT_SECONDS) == 2 and 'API_URL is not set' in shell.wrapper_log.read_text()


def test_server_does_not_start_if_the_host_drops_the_api_key(shell, start_gate, plain):
    """Its tool calls would run under another account."""
    gate = start_gate(config=config(plain, accounts={'from': 'key'}, **SETTINGS))
    key = gate.key('acme', 'bot')['key']
    client = start(shell, 'filtered', '--data', gate.data, '--host', '127.0.0.1', COUNTERFOIL_KEY=key)
    assert client.process.wait(WAIT_SECONDS) == 2
    assert 'the host did not pass on COUNTERFOIL_KEY' in shell.wrapper_log.read_text()


@pytest.mark.slow
def test_filtered_entry_keeps_its_own_roots(shell, api, certs):
    """curl would reject the run's certificate, so it stays direct. The hook needs no variable."""
    wrapper = (*FILTER, 'env', f'SSL_CERT_FILE={certs.ca}', *WRAP)
    client = launch(shell, *shell.argv(HOST, (*wrapper, *POSTING)))
    assert [text(client.call(url=api.url + '/x', client=each)) for each in ('curl', 'hook')] == ['201', '201']
    assert len(operations(shell)) == 3


@pytest.mark.slow
def test_each_missing_variable_is_restored(shell, api):
    """The host drops names that contain CERT and values with a password, but keeps COUNTERFOIL_RUN."""
    dropped = ('SSL_CERT_FILE', 'HTTPS_PROXY', 'https_proxy', 'COUNTERFOIL_HOOK')
    host = ('env', *(f'--unset={name}' for name in dropped))
    client = launch(shell, *shell.argv(HOST, (*host, *WRAP, sys.executable, '-I', POSTING[1])))
    assert set(dropped) <= set(client.request('ping')['environment'])
    assert text(client.call(url=api.url + '/x')) == '201' and len(operations(shell)) == 2


def lose(shell, client, api, path):
    """Completes a call whose result reaches no client."""
    hold = Hold()
    api.plan(path, held(hold))
    id = operation(client.call('create_issue', NO_WAIT, url=api.url + path))['id']
    hold.wait_entered()
    hold.release()
    eventually(lambda: shell.ask('op', 'show', id)['state'] == 'completed')


@pytest.mark.slow
def test_lost_call_is_replayed_after_the_options_or_the_nesting_change(shell, api):
    """The user has variables that a run replaces or extends."""
    own = {'NO_PROXY': 'localhost,other.test', 'NODE_OPTIONS': '--no-warnings', 'PYTHONPATH': '/own'}
    starts = [('options', ()), ('options', HOST), ('run outside', HOST), ('run outside', ('--host', 'other.test'))]
    clients = [start(shell, way, *with_tool(shell), *options, **own) for way, options in starts]
    for number, client in enumerate(clients):
        lose(shell, clients[number - 1], api, f'/{number}')
        assert outcome(client.call('create_issue', url=f'{api.url}/{number}')) == 'replayed'
        assert api.effects(f'/{number}') == 1


@pytest.mark.parametrize('way', ['run inside', 'filtered', 'filtered with hooks'])
def test_lost_call_is_replayed_after_a_restart(shell, api, way):
    lose(shell, start(shell, way, *with_tool(shell), *HOST), api, '/x')
    assert outcome(start(shell, way, *with_tool(shell), *HOST).call('create_issue', url=api.url + '/x')) == 'replayed'


@pytest.mark.slow
def test_write_in_flight_outlives_the_wrapper(shell, api):
    hold = Hold()
    api.plan('/x', held(hold))
    options = with_tool(shell, upstreams={'default': {'url': api.url}},
                        actions={'x': {'route': 'POST /x', 'unique': CONTENT}})
    client = start(shell, 'options', *options, *HOST)
    files = files_of(client)
    client.begin('create_issue', url=api.url + '/x')
    hold.wait_entered()
    assert client.shut_down() == 0
    hold.release()
    eventually(lambda: [each['state'] for each in operations(shell)] == ['completed'] * 2)
    eventually(lambda: not files.exists())


@pytest.mark.parametrize('victim', ['server', 'gateway'])
def test_wrapper_exits_1_and_leaves_no_process(shell, victim):
    client = start(shell, 'options', *HOST, server=(sys.executable, '-IS', SERVER, shell.home))
    pids = client.request('ping')['pids']
    if victim == 'server':
        os.kill(pids[0], signal.SIGKILL)
    else:
        shell.stop_gateway()
    assert client.wait_exit() == 1
    eventually(lambda: not any(map(is_alive, pids)))


@pytest.mark.parametrize('options, message', [
    (('--profile', 'githb', '--wrap', '--', 'true'), 'unknown profile `githb`'),
    (('--profile', 'gitea', '--wrap', '--', 'true'), 'the profile gitea needs a host'),
    (('--host', 'a/b', '--wrap', '--', 'true'), '`a/b` is not a host'),
    (('--wrap', '--', BINARY, 'run', '--profile', 'githb', '--', 'true'), 'unknown profile `githb`'),
    (('--wrap', '--', BINARY, 'run', *HOST), 'give the command to run after --'),
    (('tools', '--profile', 'githb', '--', 'true'), 'unknown profile `githb`'),
    (('--profile', 'github', '--upstream', 'http://127.0.0.1:1'), 'cannot be used with --upstream'),
    (('--profile', 'github'), 'need --wrap and the command of a local server'),
    ((*HOST, '--wrap', '--', 'https://localhost/mcp'), "a remote server's requests cannot be intercepted"),
])
def test_wrong_options_start_nothing(shell, options, message):
    file = shell.configure(version=2) if '--wrap' in options else ()
    ran = shell.run('mcp', *file, *options)
    assert (ran.returncode, ran.stdout) == (2, '') and message in ran.stderr
    assert not (shell.data / 'lock').exists()


def test_bridge_to_a_remote_server_gets_a_warning(shell):
    start(shell, 'options', *HOST, server=(*POSTING, 'mcp-remote@latest')).request('ping')
    assert 'do not apply to this server, because it is a remote server' in shell.wrapper_log.read_text()
