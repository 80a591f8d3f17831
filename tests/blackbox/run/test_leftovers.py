"""Processes that outlive the command, and the run's files."""
import os
import pathlib
import shlex
import signal
import subprocess
import sys

import pytest

from harness.mcp import is_alive
from harness.run import Run, read_all
from harness.waiting import WAIT_SECONDS, eventually

HOST = ('--host', 'localhost')
LEAVES_A_PROCESS = ('bash', '-c', """
    (for fd in $CLOSE; do exec {fd}>&-; done; exec setsid sleep 600 <&- >&- 2>&-) &
    LEFT=$! SUPERVISOR=$PPID env; echo; read -r line; exit 7""")
PRIVATE = 'mount -t tmpfs tmpfs /var/tmp'


@pytest.fixture
def leave(shell):
    runs = []

    def leave(*options, fds=()):
        env = {'CLOSE': ' '.join(map(str, fds))}
        runs.append(Run(shell, shell.start((*HOST, *options), LEAVES_A_PROCESS, env, pass_fds=fds)))
        return runs[-1]
    yield leave
    for pid in filter(is_alive, [int(run.env['LEFT']) for run in runs]):
        os.kill(pid, signal.SIGKILL)


def wait_until_gone(run):
    eventually(lambda: not is_alive(int(run.env['SUPERVISOR'])))
    assert not pathlib.Path(run.env['SSL_CERT_FILE']).parent.exists()


def test_tunnels_last_until_the_last_descendant_exits(shell, leave, api, plain):
    """The run exits with its command, holds none of its pipes, and no longer lets a write reach a named host."""
    reader, writer = os.pipe()
    run = leave(fds=(writer,))
    os.close(writer)
    tunnel = run.tunnel(f'127.0.0.1:{plain.port}')
    assert shell.finish(run.process, '\n').returncode == 7 and os.read(reader, 1) == b''
    os.close(reader)
    shell.stop_gateway()
    tunnel.sendall(b'GET /open HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n')
    assert read_all(tunnel).startswith(b'HTTP/1.1 200')
    assert run.curl('--noproxy', '', '-d', 'a', f'https://127.0.0.1:{api.port}/other')[0] == 201
    assert [run.curl('-d', 'a', url + '/named')[0] for url in (api.url, f'http://localhost:{plain.port}')] == [0, 0]
    assert not api.seen('/named') and not plain.seen('/named') and not (shell.data / 'gate.sock').exists()
    assert os.path.exists(run.env['SSL_CERT_FILE'])
    os.kill(int(run.env['LEFT']), signal.SIGKILL)
    wait_until_gone(run)


@pytest.mark.parametrize('command', [
    (sys.executable, '-c', """import subprocess, sys
for url in sys.argv[1:]:
    subprocess.run(['curl', '-sd', 'a', url], env={})
    subprocess.run([sys.executable, '-c', f'import urllib.request as r; r.urlopen({url!r}, b"a")'], env={})"""),
    ('node', '-e', """for (const url of process.argv.slice(1)) {
        require('child_process').spawnSync('curl', ['-sd', 'a', url], {env: {}});
        fetch(url, {method: 'POST'}).catch(() => {});
    }"""),
], ids=['python', 'node'])
def test_children_of_a_leftover_reach_only_the_other_hosts(leave, plain, command):
    run = leave()
    run.end()
    subprocess.run([*command, f'http://localhost:{plain.port}/named', plain.url + '/other'], env=run.env, check=True,
                   capture_output=True, timeout=WAIT_SECONDS)
    assert (plain.effects('/named'), plain.effects('/other')) == (0, 2)


@pytest.mark.slow
def test_new_run_among_the_leftovers_is_on_its_own(shell, leave, api):
    """It uses neither the ended run's proxy nor its task. SIGTERM ends the tunnelling."""
    run = leave('--task', 'old')
    run.end()
    assert shell.under(HOST, ('curl', '-sSf', '-d', 'a', api.url + '/x'), run.env).stderr.endswith(': 1 write\n')
    assert api.effects('/x') == 1 and not shell.ask('op', 'list', '--task', 'old')['operations']
    os.kill(int(run.env['SUPERVISOR']), signal.SIGTERM)
    wait_until_gone(run)


@pytest.mark.slow
def test_restarted_gateway_is_no_leftover(shell, leave, api):
    """A killed run cleans up too."""
    run = leave()
    shell.stop_gateway()
    assert run.curl('-d', 'a', api.url + '/x')[0] == 201
    os.kill(int(run.env['LEFT']), signal.SIGKILL)
    run.process.kill()
    wait_until_gone(run)
    assert is_alive(shell.gateway_pid())


def with_private_var_tmp(shell, script):
    if subprocess.run(['unshare', '-Urm', 'sh', '-c', PRIVATE], capture_output=True).returncode:
        pytest.skip('needs user namespaces')
    ran = subprocess.run(['unshare', '-Urm', 'sh', '-ec', f'{PRIVATE}\n{script}'], env=shell.variables, cwd=shell.home,
                         capture_output=True, text=True, timeout=WAIT_SECONDS)
    assert ran.returncode == 0, ran.stderr
    return ran


def test_command_that_cannot_start_leaves_no_ca_files(shell):
    """Only the link that Node.js needs stays."""
    run = shlex.join(shell.argv(HOST, ('no-such-command',)))
    ran = with_private_var_tmp(shell, f'{run} || echo $?; find /var/tmp -name "counterfoil-run-*" ! -type l')
    assert ran.stdout == '127\n'


def test_deleted_files_come_back(shell, api, plain):
    """They are also sticky, which keeps systemd-tmpfiles from deleting them."""
    post = f"import http.client as h; c = h.HTTPConnection('localhost', {plain.port}); c.request('POST', '/x'); " \
           'c.getresponse()'
    ran = with_private_var_tmp(shell, shlex.join(shell.argv(HOST, ('sh', '-ec', f"""
        find /var/tmp ! -type d ! -perm -1000
        mv /var/tmp/counterfoil-hooks-* /var/tmp/old; rm -r /var/tmp/old
        for i in $(seq 3000); do test -e "$GIT_SSL_CAINFO" && break; sleep 0.01; done
        curl -sSf -o /dev/null -d a {api.url}/x
        {sys.executable} -c "{post}"
    """))))
    assert ran.stdout == '' and ran.stderr.endswith(': 2 writes\n')


def test_only_the_files_of_dead_runs_are_swept(shell):
    """One run cannot start its command, and one loses its supervisor. The next is as old, but alive."""
    failed = shlex.join(shell.argv(HOST, ['no-such-command']))
    killed = shlex.join(shell.argv(HOST, ('sh', '-c', 'kill -9 $PPID')))
    count = 'find /var/tmp -type p -o -type d -name "counterfoil-run-*" | wc -l'
    sweep = f'touch -d yesterday /var/tmp/*/*/ /var/tmp/*/swept; {shlex.join(shell.argv(HOST, ["true"]))}'
    alive = shlex.join(shell.argv(HOST, ('sh', '-c', f'{count}; {sweep}; {count}')))
    ran = with_private_var_tmp(shell, f'{failed} || {killed} || {alive}; {count}')
    assert ran.stdout.split() == ['4', '2', '0']
