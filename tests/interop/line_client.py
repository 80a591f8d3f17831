"""A client program that makes one write for each line of input, directly or under `counterfoil run`.

It reads `NAME URL SECONDS`, where NAME selects one of its libraries. It prints the response body, or `failed: WHY`.
"""
import concurrent.futures
import re
import subprocess

from harness.gate import ROOT
from harness.upstream import Hold, held

CLIENTS = ROOT / 'tests' / 'interop' / 'clients'
SECONDS = 90


class LineClient:
    def __init__(self, shell, command, options=None):
        """Without `options`, it runs directly."""
        self.shell = shell
        if options:
            self.process = shell.start(options, command)
        else:
            self.process = subprocess.Popen(command, cwd=shell.home, env=shell.variables, text=True,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
            shell.processes.append(self.process)

    def write(self, name, url, seconds=SECONDS):
        print(name, url, seconds, file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        assert line, self.process.stderr.read()
        return line.strip()

    def time_out_and_retry(self, name, upstream, origin, path, suffix=''):
        """Returns the number of effects. `suffix` is what the library appends to the URL."""
        # On a busy machine, the client may leave before the request arrives, or so soon after that its retry is held.
        for seconds in (0.5, 1, 2, 4, 16):
            hold, url = Hold(), f'{origin}{path}/{seconds}s'
            upstream.always(f'{path}/{seconds}s{suffix}', held(hold))
            outcome = self.write(name, url, seconds)
            assert outcome.startswith('failed: '), outcome
            has_arrived = hold.entered.is_set()
            hold.release()
            outcome = self.write(name, url)
            if has_arrived and not outcome.startswith('failed: ') and '"obj_' in outcome:
                return upstream.effects(f'{path}/{seconds}s{suffix}')
        raise AssertionError(outcome)

    def end(self):
        """Returns the number of replayed writes. The program itself printed nothing on stderr."""
        ran = self.shell.finish(self.process, '', SECONDS)
        assert ran.returncode == 0 and re.match(r'(Picked up JAVA_.*\n)?counterfoil: run_', ran.stderr), ran.stderr
        return int(re.search(r'(\d+) replayed', ran.stderr)[1])


def in_parallel(*functions):
    with concurrent.futures.ThreadPoolExecutor(len(functions)) as pool:
        return [future.result() for future in [pool.submit(function) for function in functions]]
