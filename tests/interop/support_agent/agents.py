"""Runs the example's agent, with its own script or call by call, and injects faults at its APIs."""
import contextlib
import functools
import json
import os
import pathlib
import re
import runpy
import select
import signal
import subprocess
import threading
import urllib.parse

import yaml

from conversations.conftest import WAIT_SECONDS
from harness.client import Connection
from harness.gate import ROOT
from harness.metrics import sample
from harness.waiting import eventually

HERE = pathlib.Path(__file__).parent
EXAMPLE = ROOT / 'examples/support-agent'
README = EXAMPLE / 'README.md'
GITLAB = ROOT / 'tests/interop/node_modules/@modelcontextprotocol/server-gitlab/dist/index.js'
API_OF = {'refund': 'refunds', 'post_message': 'messages', 'send_email': 'emails', 'deploy': 'deployments',
          'create_issue': 'issues'}
SETUPS = DIRECT, WITH_FILE = 'direct', 'with-file'
MOCKS = runpy.run_path(str(EXAMPLE / 'apis.py'))
Fault, FAULTS = MOCKS['Fault'], MOCKS['FAULTS']


def settings_of(text):
    """Without `data`, which init derives from the file's path."""
    return {name: value for name, value in yaml.safe_load(text).items() if name != 'data'}


def example_settings():
    return settings_of((EXAMPLE / 'counterfoil.yaml').read_text())


def quick_settings():
    """The file, with a short `settle` under `finish`. The deployment's must stay longer than a retry waits."""
    settings = example_settings()
    for action in settings['actions'].values():
        if 'finish' in action:
            action['probe']['settle'] = '5s'  # the first probe must come before it ends
    return settings


def patient_settings():
    """The file, for a test that answers a waiting retry itself and must not race `max_wait`."""
    return example_settings() | {'tokens': {'max_wait': '60s'}}


def arguments(tool, order, wording):
    text = f'{wording} {order}'
    return {'refund': {'order_id': order, 'amount': 4900, 'reason': wording},
            'post_message': {'channel': 'support', 'text': text},
            'send_email': {'to': 'ann@example.com', 'subject': 'Your refund', 'body': text},
            'deploy': {'service': 'checkout', 'note': text},
            'create_issue': {'project_id': 'shop', 'title': text}}[tool]


def id_of(result):
    """None if the model got an error."""
    with contextlib.suppress(ValueError):
        return json.loads(result)['id']


class Agent:
    """One start of the agent, under `run` if it has `settings`. `client` is vercel, openai or python."""

    def __init__(self, shell, apis, client, settings):
        self.shell, self.apis, self.client, self.is_protected = shell, apis, client, bool(settings)
        command = ['node', HERE / 'driven.mjs', client]
        if client == 'python':
            wrapper = 'counterfoil mcp --name gitlab --wrap --'.split() if self.is_protected else []
            command = [ROOT / 'build-interop/env/bin/python', HERE / 'driven.py', *wrapper, 'node', GITLAB]
        if self.is_protected:
            command = shell.argv(shell.configure(**settings), command)
        with shell.wrapper_log.open('w') as log:
            self.process = subprocess.Popen(command, cwd=shell.home, env=shell.variables, text=True,
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        shell.processes.append(self.process)
        self.pid = self.read()

    def send(self, tool, order, wording='Refunded', times_out=False):
        call = {'name': tool, 'input': arguments(tool, order, wording), 'times_out': times_out}
        print(json.dumps(call), file=self.process.stdin, flush=True)

    def read(self):
        assert select.select([self.process.stdout], [], [], WAIT_SECONDS)[0], 'the agent did not answer'
        line = self.process.stdout.readline()
        print(line, end='')  # shown if the test fails
        return json.loads(line)

    def call(self, *call):
        """Returns the text that the model gets."""
        self.send(*call)
        return self.read()

    def handle(self, order):
        """Runs the example's own script. Returns how it says that each call ended, and what the model got."""
        print(json.dumps({'order': order}), file=self.process.stdin, flush=True)
        handled = self.read()
        return dict(line.split(': ', 1) for line in handled['lines']), handled['results']

    def end(self, status=0):
        """Returns the run's report."""
        self.process.communicate(timeout=WAIT_SECONDS)
        assert self.process.returncode == status
        return self.shell.wrapper_log.read_text().rpartition('counterfoil: run_')[2]

    def effects(self, tool, order):
        """The IDs of the records that the tool's API has made for this order."""
        return [record['id'] for record in self.apis[API_OF[tool]].records
                if re.search(f'{order}[". ]', json.dumps(record))]

    @contextlib.contextmanager
    def timed_out(self, tool, order):
        """Inside, the API has made the write and the client has given up. The API answers at the end."""
        self.wait_open_requests(0)  # the gauges lag, and must not show an earlier call
        release = threading.Event()
        self.apis[API_OF[tool]].faults.append(Fault(wait=lambda: release.wait(2 * WAIT_SECONDS)))
        try:
            self.send(tool, order, times_out=True)
            eventually(lambda: self.effects(tool, order), what='the write')
            if self.client != 'python':
                os.kill(self.pid, signal.SIGUSR2)
            assert id_of(self.read()) is None
            yield
        finally:
            release.set()

    def retry_during_write(self, tool, order):
        with self.timed_out(tool, order):
            self.send(tool, order)
            self.wait_retry(tool, order)
        return self.read()

    def retry_after_write(self, tool, order, wording='Refunded'):
        with self.timed_out(tool, order):
            self.wait_open_requests(1)
        self.wait_open_requests(0)
        return self.call(tool, order, wording)

    def timeout(self, tool, order):
        """A fault for `handle`: the API makes the write, the call times out, and the API answers after the retry."""
        def wait():
            self.wait_waiters(0)  # the gauge lags, and must not show an earlier call
            os.kill(self.pid, signal.SIGUSR2)
            self.wait_retry(tool, order)
        return Fault(wait=wait)

    def wait_retry(self, tool, order):
        eventually(lambda: len(self.effects(tool, order)) > 1 or self.is_protected and sample(self, 'waiters'),
                   what='the retry')

    def wait_waiters(self, count):
        if self.is_protected:
            eventually(lambda: sample(self, 'waiters') == count, what=f'{count} waiting requests')

    def wait_open_requests(self, count):
        if self.is_protected:
            eventually(lambda: sample(self, 'requests_open') == count, what=f'{count} open requests')

    def operator(self, path):
        token = (self.shell.data / 'admin-token').read_text().strip()
        with Connection(self.admin_port) as connection:
            return connection.request('GET', path, [('Authorization', f'Bearer {token}')])

    @functools.cached_property
    def admin_port(self):
        return urllib.parse.urlsplit(self.shell.run('console', '--data', self.shell.data).stdout.strip()).port
