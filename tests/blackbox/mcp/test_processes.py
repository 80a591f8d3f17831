"""The life cycle of the wrapper, its server and the shared gateway."""
import json
import os
import pathlib
import signal
import stat
import sys

import pytest

from harness.gate import BINARY, config
from harness.mcp import PER_CONTENT, Client, is_alive, outcome
from harness.postgres import with_store
from harness.waiting import eventually

MAIL = {'mcp_servers': {'mail': {}}, 'actions': {'send': {'tool': 'mail/write', **PER_CONTENT}}}
# A host process that owns both of the wrapper's pipes.
PARENT = (sys.executable, '-c', '''import shutil, subprocess, sys, threading
child = subprocess.Popen(sys.argv[1:], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
threading.Thread(target=shutil.copyfileobj, args=(child.stdout, open(1, 'wb', 0)), daemon=True).start()
child.stdin.writelines(sys.stdin.buffer)''')


def wait_gone(pids):
    eventually(lambda: not any(map(is_alive, pids)))


def begin_held_write(host, client):
    """Returns the request id, and the pids of the server and its supervisor."""
    pids = client.request('ping')['pids']
    id = client.begin(hold=1)
    eventually(host.effects)
    return id, pids


def test_ten_wrappers_share_one_gateway(host):
    host.data = host.home / ('long-' * 40) / 'data'
    clients = [host.wrap() for _ in range(10)]
    calls = [client.begin(hold=1) for client in clients]
    for client in clients:
        assert outcome(client.call(meta={'io.counterfoil/wait': 0}, hold=1)) == 'running'
    host.release()
    outcomes = sorted(outcome(client.result(id)) for client, id in zip(clients, calls))
    assert (outcomes, host.effects()) == (['created'] + ['replayed'] * 9, 1)
    assert stat.S_IMODE((host.data / 'gate.sock').stat().st_mode) == 0o600
    assert json.loads((host.data / 'gate.json').read_text())['listen'] == ''


@pytest.mark.parametrize('ending', [pytest.param('eof', marks=pytest.mark.slow), 'sigterm', 'wrapper killed',
                                    'host killed'])
def test_write_in_flight_outlives_its_client(host, ending):
    client = host.wrap(parent=PARENT if ending == 'host killed' else ())
    _, pids = begin_held_write(host, client)
    if ending == 'eof':
        client.close()
    else:
        client.process.send_signal(signal.SIGTERM if ending == 'sigterm' else signal.SIGKILL)
    assert client.wait_exit() == (-signal.SIGKILL if 'killed' in ending else 0)
    eventually(lambda: client.process.stdout.closed)
    retry = host.wrap()
    assert outcome(retry.call(meta={'io.counterfoil/wait': 0}, hold=1)) == 'running'
    host.release()
    wait_gone(pids)
    assert (outcome(retry.call(hold=1)), host.effects()) == ('replayed', 1)


@pytest.mark.every_case
@pytest.mark.parametrize('victim', ['server', 'supervisor', 'gateway'])
def test_killed_mid_write_is_unknown(host, client, victim):
    id, pids = begin_held_write(host, client)
    recorded = client.call(meta={'io.counterfoil/token': 'a'})
    if victim == 'gateway':
        host.stop_gateway(signal.SIGKILL)
    else:
        os.kill(pids[victim == 'supervisor'], signal.SIGKILL)
        assert outcome(client.result(id)) == 'unknown'
    assert client.wait_exit() == 1
    wait_gone(pids)
    retry = host.wrap()
    assert outcome(retry.call(hold=1)) == 'unknown'
    assert retry.call(meta={'io.counterfoil/token': 'a'})['content'][:1] == recorded['content']
    assert host.effects() == 2


def test_write_that_never_reached_the_server_is_sent_by_a_retry(host, client):
    server = client.request('ping')['pids'][0]
    client.call('look')
    client.request('test/hang')
    client.send(method='notifications/fill_the_pipe', params={'pad': 'x' * 2**21})
    id = client.begin()
    assert outcome(client.call(meta={'io.counterfoil/wait': 0})) == 'running'
    os.kill(server, signal.SIGKILL)
    assert outcome(client.result(id)) == 'not_sent'
    assert (outcome(host.wrap().call()), len(host.received('"write"'))) == ('created', 1)


@pytest.mark.slow
def test_stubborn_server_leaves_no_orphan(host):
    client = host.wrap(server=['stubborn'])
    pids = client.request('ping')['pids']
    client.process.kill()
    host.stop_gateway(signal.SIGKILL)
    wait_gone(pids)


@pytest.mark.parametrize('timeout, expected', [('30s', 'created'), ('0s', 'unknown')])
def test_stopping_gateway_drains(host, timeout, expected):
    client = host.wrap(limits={'drain_timeout': timeout})
    id, pids = begin_held_write(host, client)
    os.kill(host.gateway_pid(), signal.SIGTERM)
    if expected == 'created':
        eventually(lambda: 'draining' in (host.data / 'gate.log').read_text())
        host.release()
    assert (outcome(client.result(id)), client.wait_exit()) == (expected, 1)
    wait_gone([*pids, host.gateway_pid()])


def test_idle_gateway_exits_and_console_restarts_it_with_its_configuration(host, clock):
    host.use(clock)
    with clock.paused():
        client = host.wrap(mcp={'idle': '1s'})
        client.call()
    client.close()
    wait_gone([host.gateway_pid()])
    assert not (host.data / 'gate.sock').exists()
    host.declare(mcp={'idle': '1h'})
    assert host.run('stop', '--config', host.home / 'counterfoil.yaml').returncode == 0  # trusts the edit
    assert '/#/link/' in host.run('console').stdout
    assert str(host.home / 'counterfoil.yaml') in pathlib.Path(f'/proc/{host.gateway_pid()}/cmdline').read_text()
    assert (outcome(host.wrap(mcp={'idle': '1h'}).call()), host.effects()) == ('possible-repeat', 1)


def test_running_serve_is_used(host, start_gate, upstream, path):
    gate = start_gate(config=config(upstream, **MAIL))
    host.data = gate.data
    assert not (gate.data / 'gate.sock').exists()
    client = host.connect('--data', gate.data, '--name', 'mail')
    assert [outcome(client.call()) for _ in range(2)] == ['created', 'possible-repeat']
    gate.post(path, 'key-of-an-http-write')
    assert [each['method'] for each in host.console()('/api/operations')['operations']] == ['POST', 'tools/call']
    gate.stop()
    assert client.wait_exit() == 1
    assert 'none is running' in host.run('console', '--data', gate.data).stderr


def test_attaching_reloads_the_configuration(host, client):
    assert '_meta' not in client.call('typed')
    assert outcome(host.wrap(undeclared='deny').call('typed')) == 'undeclared'
    other = host.home / 'other.yaml'
    other.write_text(with_store(json.dumps({'version': 2, 'mcp': {'wait': '1m'}, **MAIL}), host.data))
    assert outcome(host.connect('--config', other, '--data', host.data, '--name', 'mail').call()) == 'created'
    assert host.effects() == 2


def test_relative_data_starts_at_the_configuration(host):
    file = host.home / 'etc' / 'mcp.yaml'
    file.parent.mkdir()
    file.write_text('{version: 2, data: state, mcp: {wait: 30s}}')
    host.data = file.parent / 'state'
    assert host.connect('--config', 'etc/mcp.yaml').request('ping')['cwd'] == str(host.home)
    assert is_alive(host.gateway_pid())
    assert host.run('config', 'check', file).returncode == 0
    assert 'no upstream' in host.run('serve', '--config', file).stderr


def test_server_never_runs_without_protection(host):
    def status(*options, name='mail'):
        ran = host.run('mcp', '--name', name, *options, '--', 'touch', host.home / 'started')
        assert ran.stderr and not ran.stdout
        return ran.returncode

    assert status(*host.declare()) == status('--wrap', *host.declare(), name='a/b') == 2
    assert status('--wrap', '--config', 'missing.yaml') == 2
    assert status('--wrap', *host.declare(mcp_servers={})) == 2
    assert status('--wrap', *host.declare(mcp_servers={'mail': {'command': []}})) == 2
    host.data.mkdir(0o700, parents=True)
    (host.data / 'counterfoil.db').write_text('not a database' * 100)
    assert status('--wrap', *host.declare()) == 1
    assert not (host.home / 'started').exists()


def test_a_server_script_needs_no_interpreter_line(host):
    script = host.home / 'script'
    script.write_text('touch "$1"\n')
    script.chmod(0o755)
    host.attach(*host.declare(), '--name', 'mail', '--wrap', '--', script, host.home / 'has run')
    eventually((host.home / 'has run').exists)


def test_missing_command_is_reported(host, capfd):
    argv = [BINARY, 'mcp', *host.declare(), '--name', 'mail', '--wrap', '--', host.home / 'missing']
    host.clients.append(Client(argv, env=host.env))
    assert host.clients[0].wait_exit() == 1
    assert 'cannot run' in capfd.readouterr().err


def test_reload_cannot_remove_the_upstream_of_a_data_listener(start_gate, upstream, path):
    gate = start_gate(config=config(upstream))
    gate.reload({'version': 2, 'accounts': {'from': 'credential'}, 'mcp': {'wait': '1s'}})
    assert 'no upstream' in gate.wait_log('"reload')
    assert gate.post(path, 'key-after-the-reload').status == 201


@pytest.mark.parametrize('data', ['~/gate', '$HOME/gate', '${HOME}/gate'])
def test_unexpanded_data_directory_is_rejected(host, data):
    """Each working directory would get a store of its own."""
    refused = host.run('mcp', *host.declare(), '--name', 'mail', '--data', data, '--wrap', '--', 'true')
    assert refused.returncode == 2 and 'absolute path' in refused.stderr
    assert not (host.home / data).parent.exists()


def test_per_user_admin_token_is_not_sent_to_another_gateway(host, client, upstream):
    client.request('ping')
    mark = upstream.mark()
    refused = host.run('op', 'list', '--admin', upstream.url)
    assert not upstream.seen(since=mark)
    assert refused.returncode == 1 and '--key-file' in refused.stderr
