"""`make run`, the man page and completion against the program: what they show is what it does."""
import json
import os
import pathlib
import re
import signal
import subprocess
import threading

import pytest

from harness.gate import BINARY, ROOT, drain
from harness.ports import reserve
from harness.walk import shell

READY_SECONDS = 30
COMMANDS = ['serve', 'sandbox', 'op list', 'op show', 'op cancel', 'op resolve', 'op locks', 'op release',
            'key create', 'key list', 'key revoke', 'secret set', 'secret list', 'secret rm',
            'vault show', 'vault rotate', 'vault rewrap', 'audit show', 'audit export', 'audit verify', 'drill', 'config check', 'config example', 'config schema', 'config import-openapi']


def heed_interrupts():
    """As in a terminal: bash cannot trap a signal that is ignored when it starts (nohup, `&`)."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)


class Run:
    """`make run` without the build: tools/run over the built program, on free ports."""

    def __init__(self, folder):
        self.folder = folder
        self.ports = {'LISTEN': reserve(), 'ADMIN': reserve(), 'SANDBOX': reserve()}
        (folder / 'counterfoil').symlink_to(BINARY)
        addresses = {name: f'127.0.0.1:{port}' for name, port in self.ports.items()}
        self.process = subprocess.Popen(
            [ROOT / 'tools' / 'run', folder / 'counterfoil'], env={**os.environ, **addresses},
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, preexec_fn=heed_interrupts)
        self.stdout, self.stderr = [], []
        self.ready = threading.Event()
        drain(self.process.stderr, self.stderr)
        threading.Thread(target=self._read, daemon=True).start()
        if not self.ready.wait(READY_SECONDS):
            self.stop()
            raise AssertionError(f'tools/run said {self.stdout} {self.stderr}')

    def _read(self):
        for line in self.process.stdout:
            self.stdout.append(line.decode())
            if 'Ctrl-C stops both' in self.stdout[-1]:
                self.ready.set()

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        try:
            assert self.process.wait(30) == 0
        finally:
            self.process.kill()
        assert not (self.folder / 'run').exists()


@pytest.fixture
def run(tmp_path):
    one = Run(tmp_path)
    yield one
    one.stop()


def test_make_run_where_an_address_is_taken(tmp_path):
    # Shows that somebody else's program at an address is not taken for our own.
    (tmp_path / 'counterfoil').symlink_to(BINARY)
    other = subprocess.Popen([BINARY, 'sandbox', '--listen', '127.0.0.1:0'], stdout=subprocess.PIPE,
                             stdin=subprocess.DEVNULL)
    try:
        taken = re.search(r'http://(\S+)', other.stdout.readline().decode())[1]
        addresses = {name: f'127.0.0.1:{reserve()}' for name in ('LISTEN', 'ADMIN')}
        done = subprocess.run([ROOT / 'tools' / 'run', tmp_path / 'counterfoil'], text=True, timeout=30,
                              env={**os.environ, **addresses, 'SANDBOX': taken},
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    finally:
        other.terminate()
        assert other.wait(10) == 0
        other.stdout.close()
    assert done.returncode == 1 and done.stdout == ''
    assert 'sandbox API did not start' in done.stderr and taken in done.stderr
    assert 'SANDBOX=' in done.stderr


def joined(text):
    """Without the line breaks that a backslash takes away."""
    return re.sub(r'\\\n\s*', '', text)


def test_the_commands_that_make_run_prints(run):
    # Shows that each suggested command does what its comment says.
    ticket, effects, lost, payment = re.findall(r'^ +(curl .*)', joined(''.join(run.stdout)), re.MULTILINE)
    outcomes = [re.search(r'Operation-Outcome: (\w+)', shell(each))[1] for each in (ticket, ticket, lost, lost)]
    assert outcomes == ['created', 'replayed', 'unknown', 'unknown']
    response = shell(payment)
    assert 'Operation-State: awaiting_approval' in response and response.startswith('HTTP/1.1 503')
    assert json.loads(shell(effects))['keys'] == {'pump-3': 1, 'valve-7': 1}
    [invoice] = re.findall(r'^ +(\S+ run --config .*)', joined(''.join(run.stdout)), re.MULTILINE)
    for _ in range(2):
        assert 'INV-2' in shell(invoice)
    assert json.loads(shell(effects))['total'] == 3


def test_make_run_shows_the_demo_of_the_readme(run):
    # Shows also that the gateway which keeps running has the demo's rules, and none of its records.
    assert re.search(r'^  It pays.*?made: 1\n', (ROOT / 'README.md').read_text(), re.M | re.S)[0] in ''.join(run.stdout)

    def pay(amount, key, header):
        body = json.dumps({'invoice_id': 'INV-7', 'amount': amount, 'currency': 'EUR'})
        return shell(f"curl -si 127.0.0.1:{run.ports['LISTEN']}/v1/payments -H 'Idempotency-Key: {key}' "
                     f"-H '{header}' --json '{body}'").split()[1]

    pay(49, 'a', 'Sandbox-Fault: drop')
    assert [pay(49, 'a', 'Accept: */*'), pay(490, 'b', 'Accept: */*'),
            pay(49, 'c', 'Authorization: Bearer renewed')] == ['201', '422', '403']
    assert json.loads(shell(f"curl -s 127.0.0.1:{run.ports['SANDBOX']}/effects"))['total'] == 1


def options_of(command):
    done = subprocess.run([BINARY, 'help', *command.split()], stdout=subprocess.PIPE, text=True)
    assert done.returncode == 0
    listed = done.stdout.partition('Options:')[2]
    return set(re.findall(r'^  (--[a-z-]+)', listed, re.MULTILINE))


@pytest.mark.parametrize('command', COMMANDS)
def test_completion_offers_every_option(command):
    # Shows that bash offers exactly the options that the command has, and --help.
    script = ROOT / 'packaging' / 'completion' / 'counterfoil.bash'
    words = [BINARY, *command.split(), '--']
    asked = ('source "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _counterfoil; '
             'printf "%s\\n" "${COMPREPLY[@]}"')
    done = subprocess.run(['bash', '-c', asked, script, *words], stdout=subprocess.PIPE, text=True)
    assert set(done.stdout.split()) == options_of(command) | {'--help'}


@pytest.mark.parametrize('command', COMMANDS)
def test_the_man_page_has_every_option(command):
    # Shows that counterfoil(1) speaks of each option that the command has.
    page = (pathlib.Path(ROOT) / 'docs' / 'man' / 'counterfoil.1').read_text().replace('\\-', '-')
    known = set(re.findall(r'--[a-z-]+', page))
    assert options_of(command) <= known
