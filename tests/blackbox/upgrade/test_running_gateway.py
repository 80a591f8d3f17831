"""A new program beside the running gateway of an older one."""
import json
import os
import re
import shutil
import subprocess

import pytest

from harness.gate import BINARY, command
from harness.mcp import is_alive, operation, outcome
from harness.upstream import Hold, held
from harness.waiting import eventually

WRITE = ('--json', '{"title": "a"}')
KEYED = ('-H', 'Idempotency-Key: one', *WRITE)
BY_N = {'unique': {'by': ['n']}}
NO_WAIT = {'io.counterfoil/wait': 0}


@pytest.fixture(scope='session')
def next_release(tmp_path_factory):
    """A copy of the program with a higher release number."""
    version = command('--version').stdout.split()[1].encode()
    program = tmp_path_factory.mktemp('next') / 'counterfoil'
    program.write_bytes(BINARY.read_bytes().replace(version + b'\0', b'9' + version[1:] + b'\0'))
    program.chmod(0o755)
    return program


@pytest.fixture
def programs(next_release):
    """The old program, which the shell starts with, and the new one."""
    return BINARY, next_release


@pytest.fixture
def file(shell, api):
    return shell.declare(undeclared='record', upstreams={'default': {'url': api.url}}, mcp_servers={'mail': {}},
                         actions={'post': {'route': 'POST /x'}, 'write': {'tool': 'mail/write', **BY_N},
                                  'merge': {'tool': 'mail/merge', 'approval': {'when': 'always'}, **BY_N}})


@pytest.fixture
def connect(shell, file):
    return lambda: shell.connect(*file, '--name', 'mail')


def gateway_program(shell):
    with open(f'/proc/{shell.gateway_pid()}/cmdline') as arguments:
        return arguments.read().partition('\0')[0]


def runs(program, shell):
    return gateway_program(shell) == os.path.realpath(program)


def test_idle_gateway_is_replaced_and_its_results_replay(shell, api, programs, file):
    old = shell.open(*file)
    first = old.curl(*KEYED, api.url + '/x')
    old.end()
    pid, shell.binary = shell.gateway_pid(), programs[1]
    new = shell.open(*file)
    assert runs(programs[1], shell) and not is_alive(pid)
    assert new.curl(*KEYED, api.url + '/x') == first and api.effects('/x') == 1


def test_wrappers_that_start_together_replace_it_once(shell, programs, connect):
    old = connect()
    old.call(n=9)
    old.close()
    eventually(lambda: all(run['ended'] for run in admin(shell, '/api/runs')['runs']))
    shell.binary = programs[1]
    clients = [connect() for _ in range(5)]
    assert [outcome(client.call(n=n)) for n, client in enumerate(clients)] == ['created'] * 5
    assert runs(programs[1], shell) and (shell.data / 'gate.log').read_text().count('"draining"') == 1


def admin(shell, path):
    url = json.loads((shell.data / 'gate.json').read_text())['admin']
    token = (shell.data / 'admin-token').read_text().strip()
    return json.loads(subprocess.check_output(['curl', '-sS', '--noproxy', '*', '--oauth2-bearer', token, url + path]))


def assert_refused(shell, file, pid):
    ran = shell.under(file, ('touch', 'ran'))
    assert ran.returncode == 2 and not (shell.home / 'ran').exists() and shell.gateway_pid() == pid
    assert f'`counterfoil stop --data {shell.data}`' in ran.stderr


def test_busy_gateway_serves_only_its_own_program(shell, programs, file, connect):
    """The old host has sent nothing yet, so only its connection shows that it is there."""
    old = connect()
    eventually(lambda: (shell.home / 'received').exists())
    pid, shell.binary = shell.gateway_pid(), programs[1]
    assert_refused(shell, file, pid)
    assert outcome(old.call(n=2)) == 'created' and shell.run('op', 'list').returncode == 0


def test_write_in_flight_keeps_the_gateway(shell, api, programs, file):
    hold, old = Hold(), shell.open(*file)
    api.plan('/x', held(hold))
    client = old.curl(*KEYED, api.url + '/x', wait=False)
    hold.wait_entered()
    client.kill()
    old.end()
    pid, shell.binary = shell.gateway_pid(), programs[1]
    assert_refused(shell, file, pid)
    hold.release()
    assert (shell.open(*file).curl(*KEYED, api.url + '/x')[0], api.effects('/x')) == (201, 1)


def test_pending_approval_keeps_the_gateway_until_stop(shell, programs, file, connect):
    old = connect()
    id = operation(old.call('merge', NO_WAIT, n=1))['id']
    old.close()
    pid, shell.binary = shell.gateway_pid(), programs[1]
    assert_refused(shell, file, pid)
    assert shell.run('stop', '--data', shell.data).returncode == 0
    result = connect().call('merge', NO_WAIT, n=1)
    assert (outcome(result), operation(result)['id']) == ('awaiting_approval', id) and runs(programs[1], shell)


def test_older_program_uses_a_newer_gateway(shell, api, programs, file, connect):
    shell.binary = programs[1]
    shell.open(*file).end()
    pid, shell.binary = shell.gateway_pid(), programs[0]
    run = shell.open(*file)
    assert run.curl(*KEYED, api.url + '/x') == run.curl(*KEYED, api.url + '/x') and api.effects('/x') == 1
    assert ': 2 writes, 1 replayed' in shell.finish(run.process, '\n').stderr
    assert outcome(connect().call(n=9)) == 'created' and shell.gateway_pid() == pid


def test_serve_is_never_replaced(shell, programs, file):
    serve = subprocess.Popen([programs[0], 'serve', *file, '--data', shell.home / 'data', '--listen', '127.0.0.1:0',
                              '--admin', '127.0.0.1:0'], stdout=subprocess.PIPE)
    shell.processes.append(serve)
    assert serve.stdout.readline()
    shell.binary = programs[1]
    ran = shell.under(('--data', shell.home / 'data'), ('true',))
    assert ran.returncode == 2 and 'restart it' in ran.stderr and serve.poll() is None


@pytest.mark.parametrize('change', ['replaced', 'deleted'])
def test_run_restarts_its_gateway_after_its_file_has_gone(shell, api, next_release, change, file):
    shell.binary = shutil.copy(BINARY, shell.home / 'counterfoil')
    run = shell.open(*file)
    first = run.curl(*KEYED, api.url + '/x')
    os.unlink(shell.binary)
    if change == 'replaced':
        os.link(next_release, shell.binary)
    shell.stop_gateway()
    assert run.curl(*KEYED, api.url + '/x') == first and api.effects('/x') == 1


@pytest.mark.long  # it builds the release
def test_idle_gateway_of_0_11_0_is_replaced(shell, api, file, release_0_11_0):
    shell.binary = release_0_11_0
    old = shell.open(*file)
    first = old.curl(*KEYED, api.url + '/x')
    old.end()
    pid, shell.binary = shell.gateway_pid(), BINARY
    new = shell.open(*file)
    assert runs(BINARY, shell) and not is_alive(pid)
    assert new.curl(*KEYED, api.url + '/x') == first and api.effects('/x') == 1


@pytest.mark.long  # it builds the release
def test_busy_gateway_of_0_11_0_is_named_and_stop_ends_it(shell, file, connect, release_0_11_0):
    """Until then, an operator can still see what keeps it busy."""
    shell.binary = release_0_11_0
    old = connect()
    id = operation(old.call('merge', NO_WAIT, n=1))['id']
    old.close()
    pid, shell.binary = shell.gateway_pid(), BINARY
    ran = shell.under(file, ('touch', 'ran'))
    assert ran.returncode == 2 and not (shell.home / 'ran').exists()
    assert 'older release 0.11.0' in ran.stderr and f'`counterfoil stop --data {shell.data}`' in ran.stderr
    host = connect()
    assert 'counterfoil stop' in host.receive(host.send(id=0, method='initialize'))['error']['message']
    assert shell.ask('op', 'show', id)['state'] == 'awaiting_approval' and shell.gateway_pid() == pid
    assert shell.run('stop', '--data', shell.data).returncode == 0
    assert operation(connect().call('merge', NO_WAIT, n=1))['id'] == id and runs(BINARY, shell)


@pytest.mark.long  # it builds the release
def test_the_advised_command_ends_a_gateway_of_0_10_0(shell, api, file, release_0_10_0):
    shell.binary = release_0_10_0
    old = shell.open(*file)
    first = old.curl(*KEYED, api.url + '/x')
    old.end()
    shell.binary = BINARY
    ran = shell.under(file, ('true',))
    assert ran.returncode == 2 and 'older release 0.10.0' in ran.stderr
    subprocess.run(re.search('`(.*)`', ran.stderr)[1], shell=True, check=True)
    assert shell.open(*file).curl(*KEYED, api.url + '/x') == first and api.effects('/x') == 1


@pytest.mark.long  # it builds the release
def test_serve_of_0_11_0_must_be_restarted(shell, file, release_0_11_0):
    shell.data.parent.mkdir(parents=True, exist_ok=True)
    serve = subprocess.Popen([release_0_11_0, 'serve', *file, '--listen', '127.0.0.1:0', '--admin', '127.0.0.1:0'],
                             stdout=subprocess.PIPE)
    shell.processes.append(serve)
    assert serve.stdout.readline()
    ran = shell.under(file, ('true',))
    assert ran.returncode == 2 and 'restart it' in ran.stderr and serve.poll() is None


@pytest.mark.long  # it builds the release
def test_program_of_0_11_0_is_told_to_upgrade(shell, file, release_0_11_0):
    shell.open(*file).end()
    pid, shell.binary = shell.gateway_pid(), release_0_11_0
    ran = shell.under(file, ('touch', 'ran'))
    assert ran.returncode == 2 and 'mcp install' in ran.stderr and not (shell.home / 'ran').exists()
    assert shell.gateway_pid() == pid
