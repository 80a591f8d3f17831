"""Measures the CPU time of `counterfoil run -- true` when its background gateway is already running."""
import contextlib
import os
import resource
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

import configuration
import intercept
import services
from fleet import DEFERRED_WORK_S
from rounds import Sample

SYSTEM_ROOTS = Path('/etc/ssl/certs/ca-certificates.crt')


def ca_variables(folder: Path) -> dict[str, str]:
    """As behind a company's proxy, they name a bundle of their own that has all of the system's roots."""
    bundle = str(shutil.copy(SYSTEM_ROOTS, folder / 'bundle.pem'))
    return {'SSL_CERT_DIR': str(SYSTEM_ROOTS.parent),
            **dict.fromkeys(('SSL_CERT_FILE', 'CURL_CA_BUNDLE', 'REQUESTS_CA_BUNDLE', 'NODE_EXTRA_CA_CERTS'), bundle)}


def children_cpu_ms() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return 1000 * (usage.ru_utime + usage.ru_stime)


class WarmRun:
    """Has its own gateway, and a file whose actions have business keys. Its only other variables are PATH and HOME."""

    def __init__(self, binary: Path, folder: Path, stack: contextlib.ExitStack, actions: int,
                 variables: dict[str, str]) -> None:
        home = Path(tempfile.mkdtemp(dir=folder))
        self.bench = intercept.Bench(binary, home, 'version: 2\nupstreams: {default: {url: "URL"}}\nactions:\n'
                                     + configuration.actions(configuration.ACTIONS['business-key'], range(actions)))
        self.env = {'PATH': os.environ['PATH'], 'HOME': str(home), **variables}
        self.run()
        stack.callback(self.stop)

    def run(self) -> None:
        done = subprocess.run(self.bench.argv('data', 'true'), env=self.env, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr

    def stop(self) -> None:
        subprocess.run([self.bench.binary, 'stop', '--data', self.bench.folder / 'data'], env=self.env,
                       capture_output=True, check=False)

    def measure(self, runs: int) -> Sample:
        """Milliseconds per run."""
        self.run()  # an idle gateway may have exited
        time.sleep(DEFERRED_WORK_S)
        pid = self.bench.gateway('data')
        gateway, command = services.process_cpu_us(pid) / 1000, children_cpu_ms()
        for _ in range(runs):
            self.run()
        time.sleep(DEFERRED_WORK_S)
        assert self.bench.gateway('data') == pid, 'the gateway was replaced'
        gateway, command = services.process_cpu_us(pid) / 1000 - gateway, children_cpu_ms() - command
        return {'gateway': gateway / runs, 'total': (gateway + command) / runs}
