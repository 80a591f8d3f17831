"""Kills a job or its gateway at seeded points, and restarts the job until it finishes."""
import contextlib
import json
import os
import random
import signal
import subprocess
import threading

from harness.upstream import Upstream

JOB_SECONDS = 120


class Restarts(Upstream):
    """The upstream does the killing, when it has a write in hand. That is the point at which a kill does most harm.

    `respond(request)` executes a request, and returns its status and JSON body.
    """

    def __init__(self, shell, respond):
        super().__init__()
        self.shell, self.respond, self.default = shell, respond, self.serve
        self.host, self.serving = f'127.0.0.1:{self.port}', threading.Lock()
        self.kills, self.writes, self.jobs = {}, 0, []

    def plan_kills(self, seed, writes, victims):
        """Each victim is 'job', 'gateway' or 'both'. If 'request' is added, the write is lost with the gateway."""
        self.kills = dict(zip(random.Random(seed).sample(range(1, writes + 1), len(victims)), victims))

    def serve(self, exchange):
        with self.serving:
            self.writes += exchange.request.method != 'GET'
            victims = self.kills.pop(self.writes, '').split()
            if {'job', 'both'} & set(victims):
                self.kill_jobs()
            if {'gateway', 'both'} & set(victims):
                self.shell.stop_gateway(signal.SIGKILL)
            if 'request' in victims:
                exchange.close()
                return
            status, body = self.respond(exchange.request)
        exchange.answer(status, [('Content-Type', 'application/json')], json.dumps(body).encode())

    def kill_jobs(self):
        for job in self.jobs:
            if job.poll() is None:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(job.pid, signal.SIGKILL)

    def attempt(self, options, command, copies=1):
        """Runs the job once, with a new API_TOKEN. Without options, there is no gateway."""
        argv = self.shell.argv(options, command) if options else [str(word) for word in command]
        env = {**self.shell.variables, 'API_TOKEN': os.urandom(16).hex()}
        with self.serving:
            self.jobs = [subprocess.Popen(argv, cwd=self.shell.home, env=env, text=True, stdout=subprocess.PIPE,
                                          stderr=subprocess.PIPE, start_new_session=True) for _ in range(copies)]
        return [self.shell.finish(job, seconds=JOB_SECONDS) for job in self.jobs]

    def finish(self, options, command, copies=1, operator=None, failures=0):
        """Returns the JSON that the job prints. It may fail once for each kill, and `failures` more times."""
        for _ in range(len(self.kills) + failures + 1):
            results = self.attempt(options, command, copies)
            if not any(result.returncode for result in results):
                assert not self.kills and len({result.stdout for result in results}) == 1
                return json.loads(results[0].stdout)
            print(*(result.stderr for result in results))
            if operator:
                with self.serving:
                    operator()
        raise AssertionError('the job did not finish')

    def stop(self):
        self.kill_jobs()
        super().stop()
