"""Run one script directly and under `counterfoil run`, with the same fault, and compare how they end.

Each of the two trials has its own home directory, fault proxy and resources on the shared server. No assertion
depends on timing: a client "times out" by being killed once the server has executed its request, as an agent's shell
kills a slow command.
"""
import concurrent.futures
import dataclasses
import json
import operator
import os
import signal
import subprocess
import uuid

import pytest

from comparison.faults import FAULTS, SECONDS, FaultProxy
from harness.gate import ROOT
from harness.mcp import is_alive
from harness.run import Shell
from harness.waiting import eventually
from servers import Server

NAME = 'api.localhost'  # the gateway resolves it to loopback, and unlike 127.0.0.1, Go sends it to a proxy
PATH = os.pathsep.join([*(str(ROOT / 'build-interop' / prefix / 'bin') for prefix in ('tools', 'env')), os.defpath])

# `once` and `retry` are steps, and record a line of exit statuses. `retry` runs a failed command again, as agents do.
PRELUDE = """
attempt() { sh -c 'echo $$ >pid; exec "$@"' sh "$@"; }
once() { attempt "$@"; echo $? >>statuses; }
retry() { attempt "$@" || { printf '%s ' $? >>statuses; attempt "$@"; }; echo $? >>statuses; }
"""


@dataclasses.dataclass
class Scenario:
    script: str
    changes: dict  # what the script is meant to change in the server's state
    target: str = ''  # the request that meets each fault; without one, the script only runs without faults
    is_idempotent: bool = True  # or a read


@dataclasses.dataclass
class Ending:
    statuses: list  # of each step, the exit status of each attempt
    before: dict
    state: dict
    refusals: int

    @property
    def failures(self):
        return [len(step) - step.count(0) for step in self.statuses]

    @property
    def has_succeeded(self):
        return all(step[-1] == 0 for step in self.statuses)


class Backend(Server):
    """A real server, and how its client is set up."""
    actions = {}  # for the writes that are not idempotent; any other is only recorded
    settings, upstream_settings = {}, {}

    def prepare(self, name, home, url):
        """Creates the resources called `name` and the client's files. Returns the client's variables."""
        raise NotImplementedError

    def state(self, name):
        """Reads those resources from the server itself."""
        raise NotImplementedError

    def launch(self, *command, **variables):
        self.spawn(*command, cwd=self.directory, env={'PATH': PATH, 'HOME': str(self.directory), **variables})

    def call(self, method, target, headers, body=None):
        """The JSON of a successful response, or None for 404 to a GET."""
        if body is not None:
            headers, body = {'Content-Type': 'application/json', **headers}, json.dumps(body).encode()
        response = self.request(method, target, list(headers.items()), body)
        if (method, response.status) == ('GET', 404):
            return None
        assert response.status < 300, response.body
        return json.loads(response.body or '{}')


def cases(scenarios):
    return pytest.mark.parametrize('scenario, fault', [
        pytest.param(scenario, fault, id=f'{name}-{fault.name if fault else "no-fault"}')
        for name, scenario in scenarios.items() for fault in (None, *(FAULTS if scenario.target else ()))])


def compare(backend, scenario, fault, certs, directory, record_property):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        direct, gateway = pool.map(lambda mode: trial(backend, scenario, fault, certs, directory / mode),
                                   ('direct', 'gateway'))
    result = verdict(scenario, fault, direct, gateway)
    record_property('verdict', result if fault else f'{result} without a fault')
    assert result in ('better', 'same', 'refused'), f'{result}\ndirectly: {direct}\nwith the gateway: {gateway}'
    return gateway


def verdict(scenario, fault, direct, gateway):
    """The gateway may end worse in one way only: it refuses to repeat a write that may have executed and is not
    idempotent. Such a write never runs twice, whatever happens directly."""
    intended = {**gateway.before, **scenario.changes}
    assert direct.before == gateway.before and len(direct.statuses) == len(gateway.statuses)
    if not fault:
        assert direct.state == intended and not any(direct.failures), f'the script itself is wrong: {direct}'
    elif not scenario.is_idempotent and gateway.state not in (gateway.before, intended):
        return 'duplicated'

    if (gateway.failures, gateway.state) == (direct.failures, direct.state):
        return 'same'
    if gateway.state == intended and all(map(operator.le, gateway.failures, direct.failures)):
        return 'better'

    may_refuse = fault and fault.may_have_executed and not scenario.is_idempotent
    if may_refuse and gateway.refusals and not gateway.has_succeeded:
        return 'refused' if gateway.state == (intended if fault.executes else gateway.before) else 'worse'
    return 'worse'


def trial(backend, scenario, fault, certs, home):
    home.mkdir()
    name, is_direct, shell = f't{uuid.uuid4().hex[:12]}', home.name == 'direct', Shell(home)
    with FaultProxy(backend, certs, fault, scenario.target, lambda: kill_client(home)) as proxy:
        url = f'https://{"127.0.0.1" if is_direct else NAME}:{proxy.server_port}'
        shell.variables.update(backend.prepare(name, home, url), PATH=PATH, NAME=name, DO_NOT_TRACK='1')
        shell.variables.update(dict.fromkeys(('SSL_CERT_FILE', 'AWS_CA_BUNDLE', 'NODE_EXTRA_CA_CERTS'), str(certs.ca)))
        before = backend.state(name)
        command = ('sh', '-c', PRELUDE + scenario.script)
        try:
            execute(command if is_direct else shell.argv(configure(shell, backend, url), command), shell)
        finally:
            shell.stop()  # so that the gateway has nothing left to send, and its log is complete
            print(f'== {home.name}', (home / 'output').read_text(), *proxy.requests, sep='\n')
    logged = [] if is_direct else logged_requests(shell)
    assert is_direct or len(logged) >= len(proxy.requests), 'requests bypassed the gateway'
    assert proxy.has_fired == bool(fault), 'no request met the fault'
    statuses = [list(map(int, step.split())) for step in (home / 'statuses').read_text().splitlines()]
    refusals = sum(entry.get('status') == 503 and 'problem' in entry for entry in logged)
    return Ending(statuses, before, backend.state(name), refusals)


def configure(shell, backend, url):
    upstream = {'url': url, 'timeout': f'{SECONDS}s', **backend.upstream_settings}
    return shell.configure(version=2, upstreams={'default': upstream}, actions=backend.actions, **backend.settings)


def execute(command, shell):
    with (shell.home / 'output').open('w') as output:
        process = subprocess.Popen(command, cwd=shell.home, env=shell.variables, stdin=subprocess.DEVNULL,
                                   stdout=output, stderr=output, start_new_session=True)
    try:
        assert process.wait(SECONDS) == 0
    finally:
        if process.poll() is None:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def kill_client(home):
    pid = int((home / 'pid').read_text())
    os.kill(pid, signal.SIGKILL)
    eventually(lambda: not is_alive(pid))


def logged_requests(shell):
    lines = (shell.data / 'gate.log').read_text().splitlines()
    entries = [json.loads(line) for line in lines if line.startswith('{')]
    return [entry for entry in entries if entry['event'] == 'request']
