"""Writes that the gateway sends after a run's command has ended: its lifetime, the run's wait, and the report."""
import json
import pathlib
import re
import signal
import subprocess
import time
from collections.abc import Iterator

import pytest

from harness.clock import Clock, stored_seconds
from harness.fleet import HOST as FLEET_HOST
from harness.mcp import is_alive
from harness.ports import reserve
from harness.run import Shell
from harness.sandboxes import BELOW_INIT, HOST, PID_1, Containers, Place
from harness.upstream import Exchange, Hold, Upstream, answer, behaviour, held
from harness.waiting import eventually

PROBE = {'get': '/found?id={id}', 'found': {'status': 200}, 'absent': {'status': 404},
         'settle': '1ms', 'every': '100ms'}
RULES = {
    'finish': {'probe': PROBE, 'finish': '10m'},
    'outbox': {'probe': PROBE, 'dispatch': 'outbox'},
    'resent': {'downstream_key': {'header': 'X-Key', 'for': '1d'}},
    'sync': {'probe': PROBE},
    'plain': {},
}
SETTINGS = {'version': 2, 'undeclared': 'deny',
            'outbox': {'first_pause': '100ms', 'max_pause': '200ms', 'attempts': 999}}
FINISHING = r'is not confirmed; the gateway will send it if it is missing, until \d{4}-\S+Z\. '
FAILS = 'the command exited 0, but the run fails: 1 write with `finish` is not known to have been made'


class Api(Upstream):
    """Answers writes with `outage` and its search with 503, until it recovers."""

    def __init__(self) -> None:
        super().__init__()
        self.outage, self.status, self.made = 503, None, 0
        self.always('/write', behaviour(lambda exchange: self.write(exchange), works=False))
        self.always('/found', behaviour(lambda exchange: self.search(exchange), works=False))

    def write(self, exchange: Exchange) -> None:
        status = self.status or self.outage
        self.made += status == 201
        answer(status)(exchange)

    def search(self, exchange: Exchange) -> None:
        status = 503 if not self.status else 200 if self.made else 404
        # Without a Date, which would look stale once the test has moved the clock.
        exchange.send(b'HTTP/1.1 %d X\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}' % status)

    def recover(self, status: int = 201) -> None:
        self.status = status

    def action(self, name: str, **rules: object) -> dict:
        return {'write': {'route': 'POST /write', 'unique': {'by': ['id']}, **RULES[name], **rules}}


class Job:
    """A command that makes one write, ignores its result, and exits."""

    def __init__(self, shell: Shell, api: Api) -> None:
        self.shell, self.api = shell, api

    def configure(self, name: str, idle: str = '1s', **rules: object) -> None:
        self.options = self.shell.configure(**SETTINGS, mcp={'idle': idle}, actions=self.api.action(name, **rules),
                                            upstreams={'default': {'url': self.api.url, 'pause': False}})

    def start(self, end: str = 'exit 0') -> subprocess.Popen:
        return self.shell.start(self.options, ('sh', '-c', f'{curl(self.api.url)}; {end}'))

    def start_waiting(self, end: str = 'exit 0') -> subprocess.Popen:
        process = self.start(end)
        read_until(process, 'waiting for 1 write that the gateway is finishing')
        return process

    def leave_pending(self, name: str) -> str:
        """Returns the report, once the run has ended."""
        if name != 'finish':
            process = self.start('echo ready >&2; read -r line')
            read_until(process, 'ready')
            state = 'unknown' if self.api.outage == 503 else 'queued'
            eventually(lambda: self.shell.ask('op', 'list')['operations'][0]['state'] == state)
            return self.shell.finish(process, '\n').stderr
        process = self.start_waiting()
        process.terminate()
        return self.shell.finish(process).stderr

    def attention(self, report: str) -> list[dict]:
        run = re.search(r'counterfoil: (run_\w+):', report)[1]
        get = self.shell.console()
        return eventually(lambda: [each for each in get(f'/api/runs?id={run}')['runs'] if each.get('ended')])[0][
            'attention']['items']


def curl(url: str) -> str:
    return f"""curl -s -o /dev/null -H 'Prefer: wait=0' --json '{{"id": 7}}' {url}/write"""


def read_until(process: subprocess.Popen, text: str) -> str:
    """Bytewise, so that communicate() gets the rest."""
    seen = b''
    while text.encode() not in seen or not seen.endswith(b'\n'):
        byte = process.stderr.buffer.raw.read(1)
        assert byte, seen
        seen += byte
    return seen.decode()


@pytest.fixture
def api() -> Iterator[Api]:
    server = Api()
    yield server
    server.stop()


@pytest.fixture
def place() -> Place:
    return HOST


@pytest.fixture
def job(tmp_path: pathlib.Path, api: Api, place: Place) -> Iterator[Job]:
    shell = Containers(tmp_path, place)
    yield Job(shell, api)
    shell.stop()


pending_writes = pytest.mark.parametrize('name, outage, line', [
    ('outbox', 429, 'is queued; the gateway will send it. '),
    ('outbox', 503, 'its outcome is unknown; the gateway will send it if it is missing. '),
    ('resent', 503, 'its outcome is unknown; the gateway will send it if it is missing. '),
    ('finish', 503, 'is not confirmed; the gateway will send it if it is missing, until ')],
    ids=['queued', 'outbox', 'resent', 'finish'])


@pytest.mark.every_case
@pending_writes
def test_pending_send_keeps_the_gateway(job: Job, api: Api, name: str, outage: int, line: str) -> None:
    """It outlasts `mcp.idle`, makes the write once, and then exits."""
    api.outage = outage
    job.configure(name)
    assert line in job.leave_pending(name)
    pid = job.shell.gateway_pid()
    time.sleep(3)
    assert is_alive(pid)
    api.recover()
    eventually(lambda: not is_alive(pid))
    assert api.made == 1


def test_write_that_awaits_its_client_does_not_keep_the_gateway(job: Job, api: Api) -> None:
    """A gateway that a reading command has started still probes for it."""
    job.configure('sync')
    report = job.leave_pending('sync')
    pid = job.shell.gateway_pid()
    eventually(lambda: not is_alive(pid))
    assert 'will send' not in report and [item['will_send'] for item in job.attention(report)] == [False]
    api.recover()
    eventually(lambda: job.shell.ask('op', 'list')['operations'][0]['state'] == 'queued')
    assert len(api.seen('/write')) == 1


@pytest.mark.every_case
@pending_writes
def test_reading_sends_nothing(job: Job, api: Api, name: str, outage: int, line: str) -> None:
    """The gateway that those commands start exits again. The next run sends the write, and says so."""
    api.outage = outage
    job.configure(name)
    operation = re.search(r'op_\w{26}', job.leave_pending(name))[0]
    assert job.shell.run('stop').returncode == 0
    api.recover()
    for arguments in ('op', 'list'), ('op', 'show', operation), ('status',), ('audit', 'show'), ('op', 'list'):
        assert job.shell.run(*arguments).returncode == 0
    if name != 'resent':  # which blocks no retry, and so needs no operator
        eventually(lambda: 'sends nothing until' in job.shell.ask('op', 'show', operation).get('stalled_by', ''))
    pid = job.shell.gateway_pid()
    eventually(lambda: not is_alive(pid))
    assert api.made == 0
    later = job.shell.open(*job.options)
    eventually(lambda: job.shell.ask('op', 'show', operation)['state'] == 'completed')
    assert ': 0 writes' in later.end() and api.made == 1
    assert 'was pending before this run. It has now been made. ' in later.report[0] and operation in later.report[0]


@pytest.mark.every_case
@pytest.mark.parametrize('place', [HOST, PID_1, BELOW_INIT], ids=repr)
def test_run_waits_until_the_write_is_made(job: Job, api: Api) -> None:
    job.configure('finish')
    process = job.start_waiting()
    api.recover()
    ran = job.shell.finish(process)
    assert (ran.returncode, api.made) == (0, 1) and 'was made, and needs no action' in ran.stderr
    assert job.shell.ask('op', 'runs')['runs'][0]['attention'] is None


def test_run_waits_for_a_first_attempt_that_its_client_has_left(job: Job, api: Api) -> None:
    job.configure('finish')
    api.plan('/write', held(hold := Hold(), answer(500)))
    process = job.shell.start(job.options, ('sh', '-c', f'{curl(api.url)} & read -r line; kill $!'))
    hold.wait_entered()
    print(file=process.stdin, flush=True)
    read_until(process, 'waiting for 1 write')
    api.recover()
    hold.release()
    assert (job.shell.finish(process).returncode, api.made) == (0, 1)


@pytest.mark.every_case
@pytest.mark.parametrize('status', [401, 422, 429])
def test_first_attempt_that_is_rejected_during_the_wait_fails_the_run(job: Job, api: Api, status: int) -> None:
    job.configure('finish')
    api.plan('/write', held(hold := Hold(), answer(status)))
    process = job.shell.start(job.options, ('sh', '-c', f'{curl(api.url)} & read -r line; kill $!; wait'))
    hold.wait_entered()
    print(file=process.stdin, flush=True)
    read_until(process, 'waiting for 1 write')
    hold.release()
    ran = job.shell.finish(process)
    assert ran.returncode == 1 and FAILS in ran.stderr and len(api.seen('/write')) == 1
    assert 'was not finished; the gateway will not send it by itself. ' in ran.stderr


def test_run_waits_for_a_write_whose_client_left_during_the_first_probe(job: Job, api: Api) -> None:
    job.configure('finish')
    api.plan('/found', held(hold := Hold(), answer(503)))
    process = job.shell.start(job.options, ('sh', '-c', f'{curl(api.url)} & read -r line; kill $!'))
    hold.wait_entered()
    print(file=process.stdin, flush=True)
    read_until(process, 'waiting for 1 write')
    api.recover()
    hold.release()
    assert (job.shell.finish(process).returncode, api.made) == (0, 1)


def test_run_waits_for_an_approved_write_that_became_unknown_without_a_client(job: Job, api: Api) -> None:
    job.configure('finish', approval={'when': 'always'})
    process = job.start('echo ready >&2; read -r line')
    read_until(process, 'ready')
    [request] = job.shell.ask('op', 'list')['operations']
    job.shell.ask('approve', request['id'], '--yes', '--fingerprint', request['fingerprint'])
    api.wait_seen('/found')
    print(file=process.stdin, flush=True)
    read_until(process, 'waiting for 1 write')
    api.recover()
    assert (job.shell.finish(process).returncode, api.made) == (0, 1)


def test_waiting_run_replaces_a_killed_gateway(job: Job, api: Api) -> None:
    job.configure('finish')
    process = job.start_waiting()
    job.shell.stop_gateway(signal.SIGKILL)
    api.recover()
    assert (job.shell.finish(process).returncode, api.made) == (0, 1)


@pytest.mark.every_case
@pytest.mark.parametrize('end, status', [('exit 0', 1), ('exit 7', 7)])
def test_rejected_write_fails_the_run(job: Job, api: Api, end: str, status: int) -> None:
    """A command that has failed keeps its own status."""
    job.configure('finish')
    process = job.start_waiting(end)
    api.recover(422)
    ran = job.shell.finish(process)
    assert (ran.returncode, api.made, FAILS in ran.stderr) == (status, 0, status == 1)
    assert 'was not finished; the gateway will not send it by itself. The upstream answered 422. ' in ran.stderr
    assert [(item['kind'], item['will_send']) for item in job.attention(ran.stderr)] == [('unfinished', False)]


def test_deadline_fails_the_run(job: Job, api: Api, clock: Clock) -> None:
    job.shell.use(clock)
    job.configure('finish', idle='1h', finish=f'{stored_seconds(5)}s')
    process = job.start_waiting()
    clock.advance_stored(stored_seconds(5))
    ran = job.shell.finish(process)
    assert ran.returncode == 1 and 'will not send it by itself. It may have happened. ' in ran.stderr
    assert len(api.seen('/write')) == 1


def test_cancelled_write_ends_the_wait(job: Job, api: Api) -> None:
    job.configure('finish')
    process = job.start_waiting()
    job.shell.ask('op', 'cancel', job.shell.ask('op', 'list')['operations'][0]['id'], '--why', 'unwanted')
    ran = job.shell.finish(process)
    assert ran.returncode == 1 and FAILS in ran.stderr and len(api.seen('/write')) == 1


@pytest.mark.every_case
@pytest.mark.parametrize('place', [HOST, PID_1], ids=repr)
def test_signal_ends_the_wait_and_names_the_way_to_cancel(job: Job, api: Api, place: Place) -> None:
    """In a container, that command has to start a gateway, which must not send the write first."""
    job.configure('finish', idle='1h')
    process = job.start_waiting()
    place.signal(process, signal.SIGTERM)
    ran = job.shell.finish(process)
    assert ran.returncode == 1 and re.search(FINISHING, ran.stderr) and FAILS in ran.stderr
    assert ('the gateway ends with this container' in ran.stderr) == (place is PID_1)
    if place is PID_1:
        api.recover()
    [item] = job.attention(ran.stderr)
    assert (item['kind'], item['reason'], item['will_send']) == ('unknown', 'finishing', True)
    assert item['finish_by'] == job.shell.ask('op', 'show', item['operation'])['finish_by']
    job.shell.ask(*re.search('`counterfoil (op cancel .*?)`', ran.stderr)[1].split())
    api.recover()
    job.shell.open(*job.options)
    eventually(lambda: job.shell.ask('op', 'show', item['operation'])['state'] == 'queued')
    assert len(api.seen('/write')) == 1


def test_stopped_command_does_not_start_the_wait(job: Job) -> None:
    job.configure('finish')
    process = job.start('echo ready >&2; exec sleep 600')
    read_until(process, 'ready')
    process.terminate()
    ran = job.shell.finish(process)
    assert ran.returncode == -signal.SIGTERM and 'op cancel' in ran.stderr and 'waiting for' not in ran.stderr


def test_write_that_the_dispatcher_is_sending_is_reported(job: Job, api: Api) -> None:
    job.configure('outbox')
    api.plan('/write', held(hold := Hold()))
    process = job.start('read -r line')
    hold.wait_entered()
    ran = job.shell.finish(process, '\n')
    hold.release()
    assert ran.returncode == 0 and 'is queued; the gateway will send it. ' in ran.stderr


def test_outbox_write_that_ends_unmade_is_reported(job: Job, api: Api) -> None:
    """The run keeps its command's status."""
    api.outage = 429
    job.configure('outbox')
    process = job.start('echo ready >&2; read -r line')
    read_until(process, 'ready')
    api.recover(401)
    eventually(lambda: job.shell.ask('op', 'list', '--needs-operator')['operations'])
    ran = job.shell.finish(process, '\n')
    assert ran.returncode == 0 and 'was not made; the gateway will not send it by itself. ' in ran.stderr


@pytest.mark.parametrize('name, line', [('finish', FINISHING + '.*`counterfoil op cancel op_'),
                                        ('outbox', 'is queued; the gateway will send it')], ids=['finish', 'outbox'])
@pytest.mark.parametrize('from_store', [False, True])
def test_remote_run_only_reports(start_gate, job: Job, api: Api, name: str, line: str, from_store: bool) -> None:
    api.outage = 429 if name == 'outbox' else 503
    address = f'127.0.0.1:{reserve()}'
    gate = start_gate(config=json.dumps(SETTINGS | {
        'proxy': {'listen': address}, 'actions': api.action(name), 'outbox': {'first_pause': '1m'},
        'upstreams': {'default': {'url': api.url, 'hosts': [FLEET_HOST], 'pause': False}}}))
    job.shell.variables['COUNTERFOIL_KEY'] = gate.key('shop', 'bot')['key']
    process = job.shell.start(('--gateway', f'http://{address}'),
                              ('sh', '-c', f'{curl("https://" + FLEET_HOST)}; echo ready >&2; read -r line'))
    read_until(process, 'ready')
    api.wait_seen('/write')
    if from_store:
        gate.stop()
        gate.start()
    ran = job.shell.finish(process, '\n')
    assert ran.returncode == 0 and re.search(line, ran.stderr) and 'waiting for' not in ran.stderr
