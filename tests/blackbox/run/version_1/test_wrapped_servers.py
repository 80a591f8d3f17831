"""A wrapped server's HTTP traffic goes through the proxy, however `mcp` and `run` are combined."""
import pathlib
import sys

import pytest

from harness.gate import BINARY, config
from harness.mcp import Client, operation, outcome, text
from harness.postgres import ON_POSTGRES
from harness.upstream import Hold, answer, held
from harness.waiting import eventually

POSTING = (sys.executable, pathlib.Path(__file__).parents[1] / 'posting_server.py')
HOST = ('--host', 'localhost')
NO_WAIT = {'io.counterfoil/wait': 0}
# Hosts that pass on only HOME and PATH. The start-up hook adds its own variables to the second one's.
FILTER = ('sh', '-c', 'env -i HOME="$HOME" PATH="$PATH" "$@"; exit', 'sh')
HOOKED_FILTER = (sys.executable, '-c', 'import os, subprocess, sys\n'
                 'sys.exit(subprocess.call(sys.argv[1:], env={name: os.environ[name] for name in ("HOME", "PATH")}))')
WRAP = (BINARY, 'mcp', '--wrap', '--')
WAYS = {
    'options': lambda options: (BINARY, 'mcp', *options, '--wrap', '--'),
    'run inside': lambda options: (*WRAP, BINARY, 'run', *options, '--'),
    'run outside': lambda options: (BINARY, 'run', *options, '--', *WRAP),
    'filtered': lambda options: (BINARY, 'run', *options, '--', *FILTER, *WRAP),
    'filtered with hooks': lambda options: (BINARY, 'run', *options, '--', *HOOKED_FILTER, *WRAP),
}


def launch(shell, *argv, **variables):
    with open(shell.wrapper_log, 'ab') as log:
        shell.clients.append(Client(argv, cwd=shell.home, env={**shell.variables, **variables}, stderr=log))
    return shell.clients[-1]


def operations(shell):
    return shell.ask('op', 'list', '--data', shell.data)['operations']


def start(shell, way, *options, server=POSTING, **variables):
    if ON_POSTGRES and not {'--config', '--data'} & set(options):
        options = (*shell.configure(), *options)
    return launch(shell, *WAYS[way](options), *server, **variables)


@pytest.mark.slow
@pytest.mark.parametrize('way', WAYS)
def test_retry_after_429_is_sent_again(shell, api, way):
    shell.data = shell.home / 'elsewhere'
    client = start(shell, way, *shell.configure(), *HOST)
    for each in ('curl', 'hook'):
        api.plan('/' + each, answer(429, works=False))
        statuses = [text(client.call('create_issue', url=f'{api.url}/{each}', client=each)) for _ in range(2)]
        assert (statuses, api.effects('/' + each)) == (['429', '201'], 1)


def test_agents_own_write_is_not_taken_for_the_servers(shell, api):
    """During the call, the agent's request is refused. The server's own write takes effect, and then it fails."""
    run, hold = shell.open(*HOST), Hold()
    client = launch(shell, *WRAP, *POSTING, **run.env)
    api.plan('/server', held(hold))
    api.plan('/agent', answer(429, works=False))
    id = client.begin('create_issue', url=api.url + '/server', fails=True)
    hold.wait_entered()
    assert run.curl('--json', '{}', api.url + '/agent')[0] == 429
    hold.release()
    assert client.result(id)['isError']
    assert outcome(client.call('create_issue', url=api.url + '/server', fails=True)) == 'possible-repeat'
    assert api.effects('/server') == 1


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
    clients = [start(shell, way, *options, **own) for way, options in starts]
    for number, client in enumerate(clients):
        lose(shell, clients[number - 1], api, f'/{number}')
        assert outcome(client.call('create_issue', url=f'{api.url}/{number}')) == 'replayed'
        assert api.effects(f'/{number}') == 1


@pytest.mark.slow
def test_observe_lets_no_failed_call_run_again(shell, api):
    """The requests of a second call would not be replayed."""
    api.plan('/x', answer(504))
    client = start(shell, 'run inside', '--observe', *HOST)
    assert text(client.call('create_issue', url=api.url + '/x')) == '504'
    assert outcome(client.call('create_issue', url=api.url + '/x')) == 'possible-repeat' and api.effects('/x') == 1


@pytest.mark.slow
def test_server_still_starts_if_the_host_drops_a_variable_of_the_configuration(shell, plain):
    default, shell.data = shell.data, shell.home / 'elsewhere'
    options = shell.configure(upstreams={'api': {'url': '${API_URL}'}})
    client = start(shell, 'filtered', *options, '--host', '127.0.0.1', API_URL=plain.url)
    assert text(client.call(url=plain.url + '/x')) == '201' and len(operations(shell)) == 1
    assert "the variables of the run's configuration" in shell.wrapper_log.read_text()
    shell.stop_gateway()
    shell.data = default


@pytest.mark.slow
def test_server_still_starts_if_the_host_drops_the_api_key(shell, start_gate, plain):
    """Its requests keep the run's key, and the wrapper uses the default gateway."""
    gate = start_gate(config=config(plain, accounts={'from': 'key'}))
    key = gate.key('acme', 'bot')['key']
    client = start(shell, 'filtered', '--data', gate.data, '--host', '127.0.0.1', COUNTERFOIL_KEY=key)
    assert text(client.call(url=plain.url + '/x')) == '201' and key not in str(client.request('ping'))
    assert [each['account'] for each in gate.operator('/api/operations').json()['operations']] == ['acme']
    assert 'the host did not pass on COUNTERFOIL_KEY' in shell.wrapper_log.read_text()
