"""How `run` and `mcp` end where the gateway ends with them."""
import signal
import subprocess
import sys

import pytest

from harness.gate import BINARY, is_sanitized
from harness.mcp import PER_CONTENT, outcome
from harness.postgres import ON_POSTGRES
from harness.run import Shell
from harness.sandboxes import BELOW_INIT, BELOW_SHELL, GVISOR, PID_1, Containers, Namespace
from harness.sweep import sweep
from harness.upstream import Hold, drop, held
from harness.waiting import eventually

WORKER = '''
import subprocess, sys, threading
threading.Thread(target=threading.Event().wait, daemon=True).start()
run = subprocess.Popen(sys.argv[1:], stderr=subprocess.PIPE, text=True)
sys.stderr.writelines(run.stderr)
sys.exit(run.wait())
'''
BELOW_WORKER = Namespace('below-worker', entry=('tini', '--', sys.executable, '-ISc', WORKER))
LONG_LIVED = Namespace('long-lived', entry=('tini', '--', 'env', 'COUNTERFOIL_KEEP_GATEWAY=1'))
# Runs its arguments until it reads a line.
IMPATIENT = ('sh', '-c', '"$@" & read -r line; kill $!; wait; exit 7', 'sh')


@pytest.fixture
def place():
    return PID_1


@pytest.fixture
def containers(tmp_path, place):
    shell = Containers(tmp_path, place)
    yield shell
    shell.stop()


@pytest.fixture
def hold(upstream, path):
    upstream.plan(path, held(hold := Hold()))
    yield hold
    hold.release()


@pytest.fixture
def file(containers, upstream):
    """The options that name it."""
    return containers.declare(upstreams={'default': {'url': upstream.url}}, mcp_servers={'mail': {}}, actions={
        'write': {'route': 'POST /v1/{name}', **PER_CONTENT}, 'mail': {'tool': 'mail/write', **PER_CONTENT}})


@pytest.fixture
def begin(containers, file, bare, hold):
    """begin(*words before curl): a container whose write has reached the upstream."""
    def start(*before):
        process = containers.start(file, (*before, 'curl', '-sd', 'a=1', bare))
        hold.wait_entered()
        return process
    return start


def await_notice(process):
    assert any('waiting up to 25 seconds' in line for line in process.stderr)


def records(containers):
    """The states of the operations and of the runs."""
    get = containers.console()
    return [[each['state'] for each in get(f'/api/{kind}')[kind]] for kind in ('operations', 'runs')]


@pytest.mark.parametrize('place', sweep([PID_1, BELOW_INIT, GVISOR], quick=[PID_1, BELOW_INIT]), ids=repr)
def test_sigterm(containers, place, begin, hold):
    # The write and the run's record are complete, and the gateway has stopped cleanly.
    process = begin()
    place.signal(process, signal.SIGTERM)
    await_notice(process)
    hold.release()
    ran = containers.finish(process)
    assert ran.returncode == 128 + signal.SIGTERM and 'still in flight' not in ran.stderr
    assert not (containers.data / 'gate.sock').exists()
    assert records(containers) == [['completed'], ['ended']]


@pytest.mark.parametrize('place', [BELOW_SHELL, BELOW_WORKER], ids=repr)
@pytest.mark.parametrize('is_nested', [False, True])
def test_script_entry_point(containers, begin, hold, file, is_nested):
    # A run below a script waits too, and also for the write of a run inside it.
    process = begin(*((BINARY, 'run', *file, '--') if is_nested else ()), *IMPATIENT)
    print(file=process.stdin, flush=True)
    await_notice(process)
    hold.release()
    assert containers.finish(process).returncode == 7
    assert records(containers) == [['completed'], ['ended'] * (1 + is_nested)]


@pytest.mark.parametrize('end', ['signal', 'limit'])
def test_wait_is_bounded(containers, place, begin, clock, end):
    # A second signal or 25 seconds end the wait. The exit status stays, and the report names the write.
    containers.use(clock)
    process = begin()
    place.signal(process, signal.SIGTERM)
    await_notice(process)
    if end == 'signal':
        place.signal(process, signal.SIGINT)
    else:
        clock.advance(25)
    ran = containers.finish(process, seconds=15)
    assert ran.returncode == 128 + signal.SIGTERM and '1 still in flight' in ran.stderr


@pytest.mark.parametrize('place', [LONG_LIVED], ids=repr)
def test_long_lived_container_is_not_delayed(containers, begin):
    # The user has declared that the gateway outlives the run.
    ran = containers.finish(begin(*IMPATIENT), '\n')
    assert '1 still in flight' in ran.stderr and 'waiting' not in ran.stderr


def test_gateway_outside(containers, begin, file):
    # A gateway that outlives the container is neither waited for nor stopped.
    assert containers.run(*Shell.argv(containers, file, ['true'])[1:]).returncode == 0
    ran = containers.finish(begin(*IMPATIENT), '\n')
    assert '1 still in flight' in ran.stderr and 'waiting' not in ran.stderr
    assert (containers.data / 'gate.sock').exists()


@pytest.mark.skipif(not ON_POSTGRES, reason='only PostgreSQL is shared')
def test_write_of_another_gateway(containers, begin, file):
    # A write that another container has in flight on the same database does not delay the exit.
    begin()
    other = containers.home / 'other'
    ran = containers.under((*file, '--data', other), ['true'], seconds=15)
    assert ran.returncode == 0, ran.stderr


def test_command_is_not_found(containers, file):
    # The run still ends its record.
    assert containers.under(file, ['./missing']).returncode == 127
    assert records(containers) == [[], ['ended']]


@pytest.mark.parametrize('place', [PID_1, BELOW_INIT], ids=repr)
def test_mcp(containers, place, file):
    # A tool call outlasts its wrapper's SIGTERM, and the next container gets its result.
    parent = place.wrap((), containers.home, {})
    client = containers.connect(*file, '--name', 'mail', parent=parent)
    client.begin(hold=True)
    eventually(containers.effects)
    place.signal(client.process, signal.SIGTERM)
    eventually(lambda: 'waiting up to' in containers.wrapper_log.read_text())
    containers.release()
    assert client.wait_exit() == 0
    client = containers.connect(*file, '--name', 'mail', parent=parent)
    assert outcome(client.call(hold=True)) == 'replayed' and containers.effects() == 1
    assert client.close() == 0
    assert records(containers) == [['completed'], ['ended'] * 2]


@pytest.mark.parametrize('place', [Namespace('no-proc', '--tmpfs', '/proc')], ids=repr)
def test_missing_proc(containers, place, file):
    # Both commands name the cause.
    if is_sanitized():
        pytest.skip('a sanitizer needs /proc')
    ran = containers.under(file, ['true'])
    assert ran.returncode == 1 and '/proc is missing' in ran.stderr
    client = containers.connect(*file, '--name', 'mail', parent=place.wrap((), containers.home, {}))
    assert client.wait_exit() == 1
    assert '/proc is missing' in containers.wrapper_log.read_text()


def start_in(containers, *argv):
    containers.processes.append(subprocess.Popen(
        containers.place.wrap(argv, containers.home, containers.variables), env=containers.variables, text=True,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE))
    return containers.processes[-1]


@pytest.mark.parametrize('place', [BELOW_INIT], ids=repr)
def test_approval_in_its_own_container(containers, upstream, path, bare, hold):
    # The container of `approve` stays until the approved write has its response.
    options = containers.declare(upstreams={'default': {'url': upstream.url}}, undeclared='deny', client_mode='auto',
                                 actions={'deploy': {'route': f'POST {path}', 'approval': {'when': 'always'}}})
    asked = containers.under(options, ('curl', '-so', '/dev/null', '-w', '%header{operation-id}', '--json', '{}',
                                       '-H', 'Idempotency-Key: deploy-1', '-H', 'Prefer: respond-async, wait=0', bare))
    fingerprint = containers.console()(f'/api/approvals/{asked.stdout}')['fingerprint']
    containers.stop_gateway()
    process = start_in(containers, BINARY, 'approve', asked.stdout, '--yes', '--fingerprint', fingerprint)
    await_notice(process)
    hold.release()
    assert containers.finish(process).returncode == 0
    assert records(containers)[0] == ['completed'] and upstream.effects(path) == 1


@pytest.mark.parametrize('place', [BELOW_SHELL], ids=repr)
def test_gateway_stays_for_an_unknown_write(containers, upstream, file, path, bare):
    # The container may go on, and the gateway's probes with it.
    upstream.plan(path, drop())
    containers.under(file, ('curl', '-sd', 'a=1', bare))
    assert (containers.data / 'gate.sock').exists()


@pytest.mark.slow
@pytest.mark.parametrize('place', [GVISOR], ids=repr)
def test_session_leader_in_gvisor(containers, file):
    # An init process such as dumb-init gives its command a new session.
    process = start_in(containers, 'tini', '--', 'setsid', '-w', *Shell.argv(containers, file, ['echo', 'hi']))
    assert containers.finish(process).stdout == 'hi\n'
