"""counterfoil backup and restore, and the hold that follows a restore."""
import concurrent.futures
import contextlib
import fcntl
import hashlib
import json
import os
import shlex
import shutil
import sqlite3
import subprocess
import threading

import pytest

from harness.gate import BINARY, Gate, command, files_of
from harness.mcp import outcome
from harness.mcp_http import MODERN, HttpClient
from harness.postgres import write_key
from harness.rules import needed, ruled
from harness.upstream import answer, drop
from harness.waiting import eventually
from harness.witness import Anchor

ACTIONS = {
    'locked': {'route': 'POST /locked', 'fields': {'env': needed()}, 'lock': {'on': ['env'], 'fencing': 'X-Fence'}},
    'tool': {'route': 'POST /tool', 'fields': {'env': needed()}, 'unique': {'by': ['env']}},
    'keyed': {'route': 'POST /keyed', 'downstream_key': {'header': 'Idempotency-Key', 'only_on_retry': False}},
    'approved': {'route': 'POST /approved', 'fields': {'n': {'type': 'integer'}}, 'approval': {'when': 'always'}},
}


def succeed(*arguments):
    done = command(*arguments, seconds=120)
    assert (done.returncode, done.stderr) == (0, ''), done
    return done.stdout


def fail(*arguments):
    done = command(*arguments, seconds=120)
    assert (done.returncode, done.stdout) == (1, ''), done
    return done.stderr


def back_up(gateway, name='backup'):
    succeed('backup', gateway.directory / name, '--data', gateway.data)
    return gateway.directory / name


def lose_and_restore(gateway, file):
    gateway.stop()
    shutil.rmtree(gateway.data)
    succeed('restore', file, '--data', gateway.data)
    gateway.restart()


def acknowledge(gateway):
    return json.loads(succeed('restore', '--acknowledge', '--data', gateway.data, '--json'))['was_held']


def assert_held(response):
    assert response.status == 503 and response.json()['type'].endswith('restore-hold'), response
    assert '/' not in response.json()['detail']  # the data directory is named only in the log


def verifier_key(data):
    return (data / 'keys' / 'audit.vkey').read_text().strip()


def verify(data):
    succeed('audit', 'verify', '--state', data, '--vkey', verifier_key(data))


@pytest.fixture(scope='module')
def sample(upstream, tmp_path_factory, file_version):
    gateway = Gate(tmp_path_factory.mktemp('sample'), upstream, version=file_version).start()
    try:
        gateway.post('/sample', 'sample')
        return back_up(gateway)
    finally:
        gateway.stop()


@pytest.mark.every_case
@pytest.mark.parametrize('end', [None, Gate.stop, Gate.kill9], ids=['running', 'stopped', 'killed'])
def test_restore_replays_and_holds_new_keys(start_gate, upstream, path, tmp_path, end):
    gateway = start_gate(upstream, data=tmp_path / "ann's data")
    first = gateway.post(path, 'before')
    if end:
        end(gateway)
    file = back_up(gateway)
    assert file.stat().st_mode & 0o777 == 0o600 and list(file.parent.glob('backup*')) == [file]
    if end:
        gateway.restart()
    gateway.post(path, 'after')
    lose_and_restore(gateway, file)
    assert not any(each.stat().st_mode & 0o077 for each in (gateway.data / 'keys').iterdir())
    gateway.kill9()
    gateway.restart().wait_gauge('restore_hold', 1)
    replay = gateway.post(path, 'before')
    assert (replay.outcome, replay.body) == ('replayed', first.body)
    assert_held(gateway.post(path, 'after'))
    assert upstream.effects(path) == 2

    advice = json.loads(gateway.wait_log('"restore_hold"'))['what']
    succeed(*shlex.split(advice.partition('run: counterfoil ')[2]), '--why', 'reconciled by ann')
    gateway.kill9()
    assert gateway.restart().post(path, 'new').status == 201
    assert not acknowledge(gateway)
    gateway.stop()
    verify(gateway.data)
    shown = command('audit', 'show', '--event', 'restore_acknowledged', '--json', '--data', gateway.data)
    entry, = shown.stdout.splitlines()
    assert 'reconciled by ann' in entry


def test_status_names_the_command_that_resumes_writes(start_gate, upstream, path):
    gateway = start_gate(upstream)
    lose_and_restore(gateway, back_up(gateway))
    status = 'status', '--data', gateway.data
    assert json.loads(command(*status, '--json').stdout)['restore_hold'] is True
    [line] = [line for line in command(*status).stdout.splitlines() if 'Run counterfoil ' in line]
    succeed(*shlex.split(line.partition('Run counterfoil ')[2]))
    assert gateway.post(path, 'new').status == 201 and 'restore' not in command(*status, '--json').stdout


def test_pending_operations_and_tools_are_held(start_gate, upstream, path):
    gateway = start_gate(config=ruled(upstream, ACTIONS))
    upstream.plan(path, answer(429, works=False))
    upstream.always('/keyed', drop())
    gateway.post(path, 'unsent')
    gateway.post('/keyed', 'unknown')
    waiting = gateway.post('/approved', 'waiting').operation
    lose_and_restore(gateway, back_up(gateway))
    upstream.always('/keyed', answer(201))
    attempts = len(upstream.seen('/approved') + upstream.seen(path))

    fingerprint = gateway.operator(f'/api/approvals/{waiting}').json()['fingerprint']
    succeed('approve', waiting, '--yes', '--fingerprint', fingerprint, '--data', gateway.data)
    assert_held(gateway.post(path, 'unsent'))
    assert_held(gateway.post(f'/.counterfoil/operations/{waiting}/cancel'))
    assert gateway.post('/keyed', 'unknown').outcome == 'unknown'
    assert outcome(HttpClient(gateway, '', MODERN).call('tool', env='mcp')) == 'restore-hold'
    gateway.stop()
    assert gateway.restart().operation(waiting)['state'] == 'queued'
    assert len(upstream.seen('/approved') + upstream.seen(path)) == attempts

    assert acknowledge(gateway)
    gateway.wait_state(waiting, 'completed')
    eventually(lambda: gateway.post('/keyed', 'unknown').status == 201)
    assert gateway.post(path, 'unsent').status == 201
    assert upstream.effects('/approved') == upstream.effects(path) == 1


@pytest.mark.slow
def test_operator_cancels_what_executed_in_the_gap(start_gate, upstream):
    gateway = start_gate(config=ruled(upstream, ACTIONS))
    waiting = gateway.post('/approved', 'waiting').operation
    lose_and_restore(gateway, back_up(gateway))
    succeed('op', 'cancel', waiting, '--why', 'already executed', '--data', gateway.data)
    assert gateway.operation(waiting)['state'] == 'cancelled'


@pytest.mark.slow
def test_fencing_tokens_never_repeat(start_gate, upstream):
    gateway = start_gate(config=ruled(upstream, ACTIONS))
    fences = {'old': [], 'new': []}

    def write(*locks):
        for lock in locks:
            assert gateway.post('/locked', f'{lock}{len(fences[lock])}', json={'env': lock}).status == 201
            fences[lock].append(int(upstream.last('/locked').get('X-Fence')))

    write('old')
    file = back_up(gateway)
    for _ in range(2):
        write('old', 'new')
        lose_and_restore(gateway, file)
        assert acknowledge(gateway)
        write('old', 'new')
    assert all(seen == sorted(set(seen)) and seen[-1] < 2 ** 53 for seen in fences.values())


@pytest.mark.slow
@pytest.mark.parametrize('in_place', [False, True])
def test_anchor_that_is_ahead(start_gate, upstream, path, tmp_path, in_place):
    (anchor := tmp_path / 'anchor').mkdir()
    gateway = start_gate(config=ruled(upstream, ACTIONS, audit={'anchors': [str(anchor)]},
                                      master_key={'file': write_key(tmp_path / 'master.key')}))
    gateway.post(path, 'before')
    gateway.stop()
    file = back_up(gateway)
    shutil.copytree(gateway.data, tmp_path / 'copy')
    gateway.restart().post(path, 'after')
    gateway.stop()
    evidence = files_of(anchor)
    shutil.rmtree(gateway.data)
    if in_place:
        (tmp_path / 'copy').rename(gateway.data)
        assert gateway.launch().wait_exit() != 0 and 'counterfoil restore --in-place' in gateway.tail()
    succeed('restore', '--in-place' if in_place else file, '--data', gateway.data)
    assert_held(gateway.restart().post(path, 'after'))
    gateway.stop()
    succeed('restore', '--acknowledge', '--config', gateway.config_file, '--data', gateway.data)
    assert gateway.restart().post(path, 'new').status == 201
    gateway.stop()
    checkpoint, = anchor.glob('restored-*/checkpoint')
    assert checkpoint.read_bytes() == (gateway.data / 'audit' / 'checkpoint').read_bytes()
    assert set(evidence) < set(files_of(anchor))


def test_http_anchor_that_is_ahead(start_gate, upstream, path, request):
    anchor = Anchor()
    request.addfinalizer(anchor.stop)
    gateway = start_gate(config=ruled(upstream, ACTIONS, audit={'anchors': [anchor.url]}))
    gateway.post(path, 'before')
    file = back_up(gateway)
    gateway.post(path, 'after')
    lose_and_restore(gateway, file)
    assert_held(gateway.post(path, 'after'))
    eventually(lambda: any(name.startswith('restored-') for name in list(anchor.files)))


@pytest.mark.parametrize('rounds', [1, pytest.param(12, marks=pytest.mark.slow)])
def test_backups_under_load_are_consistent(start_gate, upstream, path, tmp_path, rounds):
    gateway = start_gate(config=ruled(upstream, ACTIONS, audit={'checkpoint_interval': '100ms'}))
    confirmed, backups, finished = [], [], threading.Event()

    def write(client):
        for n in range(100_000):
            if finished.is_set():
                return
            assert gateway.post(path, f'{client}-{n}').status == 201
            confirmed.append(f'{client}-{n}')

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        writers = [pool.submit(write, client) for client in 'abc']
        try:
            for n in range(rounds):
                eventually(lambda: len(confirmed) > 80 * (n + 1), 120)
                eventually(lambda: gateway.operator('/api/audit/rotate', 'POST', {}).status == 200)
                backups.append((confirmed[-5:], back_up(gateway, f'backup{n}')))
        finally:
            finished.set()
        for writer in writers:
            writer.result()
    for keys, file in backups:
        succeed('restore', file, '--data', data := tmp_path / file.name)
        verify(data)
        restored = start_gate(upstream, data=data)
        assert {restored.post(path, key).outcome for key in keys} == {'replayed'}
        restored.stop()
        verify(data)
    assert upstream.effects(path) == len(confirmed)


@pytest.mark.parametrize('event', ['exit', 'rotate', 'crash'])
def test_interrupted_snapshot(start_gate, upstream, path, tmp_path, event):
    gateway = start_gate(config=ruled(upstream, ACTIONS, audit={'checkpoint_interval': '100ms'}))

    def step(name):
        return gateway.operator('/api/snapshot', 'POST', {'step': name})

    assert [step('begin').status, step('other').status] == [409, 400]
    with contextlib.ExitStack() as stack:
        stack.callback(os.close, directory := os.open(gateway.data, os.O_RDONLY))
        fcntl.flock(directory, fcntl.LOCK_EX)
        step('begin')
        eventually(lambda: step('poll').json()['ready'])
        assert gateway.post(path, 'during').status == 201
        assert 'another backup' in fail('backup', tmp_path / 'second', '--data', gateway.data)
        if event == 'rotate':
            succeed('audit', 'rotate', '--data', gateway.data)
            assert 'keys changed' in step('end').json()['detail']
        if event == 'crash':
            gateway.kill9()
            gateway.restart()
            assert step('end').status == 409
    eventually((gateway.data / 'audit' / 'checkpoint').exists)
    eventually(lambda: not (gateway.data / 'snapshot.db').exists())


@pytest.mark.parametrize('name, content', [
    ('counterfoil.db', ''), ('counterfoil.db', 'The restore did not finish.'), ('keys/vault.json', None)])
def test_unusable_directory_is_not_backed_up(sample, tmp_path, name, content):
    succeed('restore', sample, '--data', data := tmp_path / 'data')
    (data / name).unlink()
    if content is not None:
        (data / name).write_text(content)
    assert name in fail('backup', tmp_path / 'backup', '--data', data)
    assert not list(tmp_path.glob('backup*'))


def test_damaged_files_are_rejected(sample, tmp_path):
    good = sample.read_bytes()
    damaged = [good[:size] for size in (0, 20, 4096, -32, -1)] + [good + b'\n']
    damaged += [good[:at] + bytes([good[at] ^ 1]) + good[at + 1:] for at in (0, 200, len(good) // 2, len(good) - 1)]
    for content in damaged:
        (tmp_path / 'bad').write_bytes(content)
        assert 'not a usable backup' in fail('restore', tmp_path / 'bad', '--data', tmp_path / 'data')
        assert not (tmp_path / 'data').exists()


@pytest.mark.slow
@pytest.mark.parametrize('change, message', [
    *((f"INSERT INTO chunk VALUES('{name}', 0, 'x')", 'unsafe path')
      for name in ('../outside', 'keys/../../outside', '{}/outside', 'gate.json', '')),
    ("INSERT INTO chunk VALUES('keys/gap', 7, 'x')", 'missing'),
    ("DELETE FROM chunk WHERE name = 'counterfoil.db'", 'cannot mark'),
    ('UPDATE backup SET version = 2', 'upgrade counterfoil'),
])
def test_bad_contents_leave_nothing_behind(sample, tmp_path, change, message):
    (file := tmp_path / 'bad').write_bytes(sample.read_bytes()[:-32])
    with contextlib.closing(sqlite3.connect(file)) as database:
        database.executescript(change.format(tmp_path))
    file.write_bytes(file.read_bytes() + hashlib.sha256(file.read_bytes()).digest())
    assert message in fail('restore', file, '--data', tmp_path / 'data')
    assert [name for name, _ in files_of(tmp_path)] == [file]
    (tmp_path / 'data').mkdir(mode=0o700, exist_ok=True)
    (own := tmp_path / 'data' / '.gitignore').touch(mode=0o600)
    assert message in fail('restore', file, '--data', tmp_path / 'data') and own.exists()
    succeed('restore', sample, '--data', tmp_path / 'data')


def test_nothing_is_overwritten(sample, tmp_path):
    data, before = sample.parent / 'data', files_of(sample.parent)
    assert 'not empty' in fail('restore', sample, '--data', data)
    assert 'already exists' in fail('backup', sample, '--data', data)
    assert 'check --data' in fail('backup', tmp_path / 'file', '--data', tmp_path)
    assert command('restore', sample, '--acknowledge', '--data', data).returncode == 2
    assert files_of(sample.parent) == before and not files_of(tmp_path)


def on_terminal(*arguments):
    leader, follower = os.openpty()
    shown = b''
    with subprocess.Popen([BINARY, *arguments], stdout=follower, stderr=follower,
                          env={**os.environ, 'TERM': 'xterm'}) as child:
        os.close(follower)
        with contextlib.suppress(OSError):  # the terminal closes with EIO
            while piece := os.read(leader, 4096):
                shown += piece
    os.close(leader)
    assert child.returncode == 0, shown
    return shown.decode()


@pytest.mark.slow
def test_progress_on_a_terminal(sample, tmp_path):
    data = tmp_path / 'data'
    assert 'Restoring' in on_terminal('restore', sample, '--data', data)
    assert 'Copying' in on_terminal('backup', tmp_path / 'again', '--data', data)
    assert 'Verifying' in on_terminal('audit', 'verify', data / 'audit', '--vkey', verifier_key(data))
    assert 'Reading' in on_terminal('audit', 'export', data, tmp_path / 'export')
    assert 'Reading' not in on_terminal('audit', 'show', '--data', data)
