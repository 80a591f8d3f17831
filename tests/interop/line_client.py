"""A client program that makes one write for each line of input, directly or under `counterfoil run`.

It reads `NAME URL SECONDS`, where NAME selects one of its libraries. It prints the response body, or `failed: WHY`.
"""
import concurrent.futures
import json
import subprocess

from harness.gate import ROOT
from harness.run import read_summary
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
        hold = Hold()
        upstream.always(path + suffix, held(hold))
        for seconds in (0.3, 1, 4, 16):  # a busy machine may need more time to send it
            outcome = self.write(name, origin + path, seconds)
            assert outcome.startswith('failed: '), outcome
            if hold.entered.wait(seconds):
                break
        assert hold.entered.is_set(), outcome
        hold.release()
        outcome = self.write(name, origin + path)
        assert not outcome.startswith('failed: ') and json.loads(outcome)['id'].startswith('obj_'), outcome
        return upstream.effects(path + suffix)

    def end(self):
        """Returns the run's summary. The program itself printed nothing on stderr."""
        ran = self.shell.finish(self.process, '', SECONDS)
        assert ran.returncode == 0 and ran.stderr.startswith('counterfoil: run_'), ran.stderr
        return read_summary(ran.stderr)[0]


def in_parallel(*functions):
    with concurrent.futures.ThreadPoolExecutor(len(functions)) as pool:
        return [future.result() for future in [pool.submit(function) for function in functions]]
