"""The command behaves as it would without `counterfoil run`."""
import os
import pathlib
import pty
import select
import shlex
import signal
import subprocess
import sys

import pytest

from harness.mcp import is_alive
from harness.run import Shell
from harness.waiting import WAIT_SECONDS, eventually

HOST = ('--host', 'localhost')
REPORTS_SIGNALS = """
import os, signal
numbers = {signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1}
signal.pthread_sigmask(signal.SIG_BLOCK, numbers)
signal.signal(signal.SIGTSTP, signal.SIG_DFL)
print('ready', os.getpid(), os.isatty(0), flush=True)
while True:
    info = signal.sigwaitinfo(numbers)
    print('got', signal.Signals(info.si_signo).name, flush=True)
    if info.si_signo == signal.SIGTERM:
        raise SystemExit(9)
"""


def test_streams_and_exit_status_pass_through(shell):
    """The run adds one line to stderr, nothing to stdout, and leaves no file behind."""
    ran = shell.under(HOST, ('sh', '-c', 'cat; echo "$SSL_CERT_FILE" >&2; exit 7'), stdin='hello')
    assert (ran.returncode, ran.stdout) == (7, 'hello')
    own, summary = ran.stderr.splitlines()
    assert own.endswith('.pem') and summary.endswith(': 0 writes; no request was intercepted')
    assert not pathlib.Path(own).parent.exists()


def test_a_script_without_an_interpreter_line_runs(shell):
    """As it does from a shell."""
    script = shell.home / 'script'
    script.write_text('echo "$#:$1"\n')
    script.chmod(0o755)
    assert shell.under(HOST, (script, 'a b')).stdout == '1:a b\n'


def test_death_by_signal_and_commands_that_cannot_start(shell):
    """A shell sees the same statuses as without the run."""
    assert shell.under(HOST, ('sh', '-c', 'kill -USR2 $$')).returncode == -signal.SIGUSR2
    missing = shell.under(HOST, ('no-such-command',))
    assert missing.returncode == 127 and 'cannot run no-such-command' in missing.stderr
    assert shell.under(HOST, (shell.home,)).returncode == 126


def test_signals_reach_the_command(shell):
    """Each arrives once, and SIGKILL does not leave the command running."""
    process = shell.start(HOST, (sys.executable, '-c', REPORTS_SIGNALS))
    assert process.stdout.readline().startswith('ready')
    for number in (signal.SIGINT, signal.SIGHUP, signal.SIGUSR1, signal.SIGTERM):
        process.send_signal(number)
        assert process.stdout.readline() == f'got {number.name}\n'
    assert shell.finish(process).returncode == 9
    process = shell.start(HOST, (sys.executable, '-c', REPORTS_SIGNALS))
    pid = int(process.stdout.readline().split()[1])
    process.kill()
    eventually(lambda: not is_alive(pid))


class Terminal:
    """An interactive shell with job control."""

    def __init__(self, shell):
        self.fd, theirs = pty.openpty()
        self.unread = ''
        shell.processes.append(subprocess.Popen(
            ['setsid', '--ctty', 'bash', '--norc', '--noediting', '-i'], stdin=theirs, stdout=theirs, stderr=theirs,
            cwd=shell.home, env={**shell.variables, 'PS1': 'prompt> '}))
        os.close(theirs)

    def type(self, text):
        os.write(self.fd, text.encode())

    def expect(self, text):
        """Returns the output before it."""
        while text not in self.unread:
            assert select.select([self.fd], [], [], WAIT_SECONDS)[0], f'no {text!r} in {self.unread!r}'
            self.unread += os.read(self.fd, 4096).decode()
        before, _, self.unread = self.unread.partition(text)
        return before


def state_of(pid):
    return pathlib.Path(f'/proc/{pid}/stat').read_text().rpartition(') ')[2][0]


def test_terminal_and_job_control(shell):
    """The command has the terminal, gets Ctrl-C once, and stops and continues with its job."""
    (shell.home / 'agent.py').write_text(REPORTS_SIGNALS)
    terminal = Terminal(shell)
    terminal.type(shlex.join(shell.argv(HOST, (sys.executable, 'agent.py'))) + '\n')
    terminal.expect('ready ')
    pid = int(terminal.expect(' True'))
    terminal.type('\x03')
    terminal.expect('got SIGINT')
    terminal.type('\x1a')
    assert 'got' not in terminal.expect('Stopped') and state_of(pid) == 'T'
    terminal.type('fg; echo status $?\n')
    eventually(lambda: state_of(pid) != 'T')
    os.kill(pid, signal.SIGTERM)
    assert 'SIGINT' not in terminal.expect('0 writes')
    terminal.expect('status 9')
    os.close(terminal.fd)


def test_ctrl_c_reaches_a_command_with_its_own_process_group(shell: Shell) -> None:
    """The terminal signals only the run."""
    terminal = Terminal(shell)
    terminal.type(shlex.join(shell.argv(HOST, ('timeout', '600', 'sh', '-c', 'echo ready $#; exec sleep 600'))) + '\n')
    terminal.expect('ready 0')
    terminal.type('\x03')
    terminal.expect('0 writes')
    os.close(terminal.fd)


def test_closing_the_terminal_reaches_the_command(shell: Shell) -> None:
    """The kernel signals only the leader of the session, which is the run."""
    ours, theirs = pty.openpty()
    process = subprocess.Popen(['setsid', '--ctty', *shell.argv(HOST, (sys.executable, '-c', REPORTS_SIGNALS))],
                               stdin=theirs, stdout=subprocess.PIPE, text=True, cwd=shell.home, env=shell.variables)
    shell.processes.append(process)
    os.close(theirs)
    assert process.stdout.readline().startswith('ready')
    os.close(ours)
    assert process.stdout.readline() == 'got SIGHUP\n'
    process.terminate()
    assert process.wait(WAIT_SECONDS) == 9


def test_too_many_hosts_start_nothing(shell: Shell) -> None:
    upstreams = {f'u{n}': {'url': 'http://127.0.0.1:9', 'hosts': [f'h{n}-{m}.test' for m in range(16)]}
                 for n in range(17)}
    ran = shell.under(shell.declare(upstreams=upstreams), ('echo', 'started'))
    assert (ran.returncode, ran.stdout) == (2, '') and 'at most 256 hosts' in ran.stderr, ran.stderr


def test_a_key_beside_the_database_gets_a_warning(shell: Shell) -> None:
    """It comes before the gateway starts, which the unusable directory prevents."""
    key = shell.home / 'master.key'
    key.touch(0o600)
    key.write_bytes(os.urandom(32))
    shell.variables['COUNTERFOIL_KEY'] = 'key'
    options = shell.declare(store='postgresql://127.0.0.1:9/none', master_key={'file': str(key)},
                            accounts={'from': 'key'})
    ran = shell.under((*options, *HOST, '--data', key / 'data'), ('true',))
    assert 'can approve its own writes' in ran.stderr, ran.stderr


@pytest.mark.parametrize('options, complaint', [
    (('--host', '*.example.test'), 'is not a host'),
    (('--host', 'example.test:0'), 'is not a host'),
    (('--host', 'https://example.test/api'), 'is not a host'),
    (('--profile', 'gittea'), 'did you mean gitea?'),
    (('--profile', 'gitea'), 'write --profile gitea=HOST'),
    (('--config', 'missing.yaml'), 'cannot read missing.yaml'),
])
def test_wrong_options_start_nothing(shell, options, complaint):
    """The message names the fault, and the command does not run unprotected."""
    ran = shell.under(options, ('echo', 'started'))
    assert (ran.returncode, ran.stdout) == (2, '') and complaint in ran.stderr


def test_invalid_hosts_in_the_file_are_reported(shell):
    """An entry must be a host, and may lead to one upstream only."""
    ran = shell.run('config', 'check', shell.declare(upstreams={
        'a': {'url': 'http://127.0.0.1:1', 'hosts': ['API.example.test', 'https://x.test']},
        'b': {'url': 'http://127.0.0.1:2', 'hosts': ['api.example.test.:443']}})[1])
    assert 'which is not a host' in ran.stderr + ran.stdout
    assert 'already leads to the upstream a' in ran.stderr + ran.stdout


def test_secret_stays_out_of_files_process_lists_and_upstreams(shell, api, plain):
    """Only the command's environment holds it."""
    run = shell.open(*HOST)
    for url in (api.url, plain.url, f'http://localhost:{plain.port}'):
        assert run.curl('-d', 'a=1', url + '/x')[0] == 201
    secrets = (run.secret.encode(), run.authorization.split()[1].encode())
    for pid in (run.process.pid, shell.gateway_pid()):
        assert secrets[0] not in pathlib.Path(f'/proc/{pid}/cmdline').read_bytes()
    files = [path.read_bytes() for path in pathlib.Path(run.env['SSL_CERT_FILE']).parent.iterdir()]
    assert files and not any(b'PRIVATE KEY' in content for content in files)
    assert run.secret not in run.end()
    shell.stop_gateway()
    files += [path.read_bytes() for path in shell.data.rglob('*') if path.is_file()]
    assert not any(secret in content for content in files for secret in secrets)
    assert not any(seen.get('Proxy-Authorization') for seen in api.seen() + plain.seen())
