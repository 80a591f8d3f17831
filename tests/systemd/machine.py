"""A booted Debian system in a container, whose changes are discarded. Its network has only loopback."""
import contextlib
import ctypes
import pathlib
import re
import signal
import subprocess
from collections.abc import Iterator

from harness.gate import ROOT
from harness.waiting import eventually

CLONE_NEWNET = 0x40000000
SECONDS = 180  # only catches hangs


def runbook(page: str, heading: str) -> list[str]:
    """The `sh` blocks of a guide between a heading and the next."""
    text = (ROOT / 'docs' / 'guide' / page).read_text()
    [_, rest] = re.split(rf'^#+ {re.escape(heading)}\n', text, flags=re.M)
    return re.findall(r'^```sh\n(.*?)^```$', re.split(r'^##+ ', rest, flags=re.M)[0], re.M | re.S)


class Machine:
    def __init__(self, leader: int) -> None:
        self.leader = leader

    def attempt(self, script: str, text: str = '') -> subprocess.CompletedProcess[str]:
        """Runs a script as root in /root, and stops at the first failure."""
        # The shell's -e ignores a failure inside `a && b`, but the next line starts with its status.
        checked = re.sub(r'(?<=\n)(?=sudo )', '(exit $?); ', script)
        return subprocess.run(
            ['nsenter', f'--target={self.leader}', '--all', '--root', '--wdns=/root',
             'env', '-i', 'HOME=/root', 'PATH=/usr/sbin:/usr/bin', 'bash', '-e', '-o', 'pipefail', '-c', checked],
            input=text, capture_output=True, text=True, timeout=SECONDS)

    def run(self, script: str, text: str = '') -> str:
        done = self.attempt(script, text)
        assert done.returncode == 0, f'{script}\n{done.stdout}{done.stderr}\n{self.journal()[-3000:]}'
        return done.stdout

    def write(self, path: str, text: str) -> None:
        self.run(f'cat >{path}', text)

    def journal(self) -> str:
        return self.attempt('journalctl --sync; journalctl --unit=counterfoil --output=cat').stdout

    def property(self, name: str, unit: str = 'counterfoil.service') -> str:
        return self.run(f'systemctl show --value --property={name} {unit}').strip()


def join_network(path: str) -> None:
    """Moves this thread, and those that it starts, into a network namespace."""
    with open(path) as namespace:
        if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), f'cannot join {path}')


def find_init(parent: int) -> int | None:
    with contextlib.suppress(OSError):
        for child in pathlib.Path(f'/proc/{parent}/task/{parent}/children').read_text().split():
            if pathlib.Path(f'/proc/{child}/root/run/systemd/private').exists():
                if pathlib.Path(f'/proc/{child}/comm').read_text() == 'systemd\n':
                    return int(child)
    return None


@contextlib.contextmanager
def boot(root: pathlib.Path, packages: pathlib.Path, log: pathlib.Path) -> Iterator[Machine]:
    """Boots `root` with `packages` at /packages. Meanwhile, the calling thread is in the machine's network."""
    # A host without systemd has no manager that could create a unit for the container.
    unit = [] if pathlib.Path('/run/systemd/system').exists() else ['--keep-unit']
    with open(log, 'w') as output, open('/proc/thread-self/ns/net') as own:
        nspawn = subprocess.Popen(
            ['systemd-nspawn', '--boot', '--private-network', '--volatile=overlay', '--register=no', *unit,
             '--console=pipe', '--link-journal=no', f'--directory={root}',
             f'--bind-ro={packages}:/packages'],
            stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            eventually(lambda: nspawn.poll() is not None or find_init(nspawn.pid), SECONDS, log.read_text)
            leader = find_init(nspawn.pid)
            assert leader, log.read_text()
            machine = Machine(leader)
            machine.attempt('systemctl is-system-running --wait')
            join_network(f'/proc/{leader}/ns/net')
            yield machine
        finally:
            join_network(f'/proc/self/fd/{own.fileno()}')
            nspawn.send_signal(signal.SIGTERM)  # shuts the machine down
            nspawn.wait(SECONDS)
