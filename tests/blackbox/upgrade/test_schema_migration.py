"""The migration of release 0.7.0's SQLite store shows its progress, and loses nothing to a kill or a full disk."""
import contextlib
import errno
import fcntl
import itertools
import json
import shutil
import signal
import sqlite3

import pytest

from harness.disk import SmallDisk, can_mount
from harness.fault import FOREVER, needs_machine
from harness.gate import command

from .indexed import ACTIONS, BLOCK_ROWS, INVOICES, PAYMENTS, unpacked

pytestmark = needs_machine
RELEASED_SCHEMA = 10
WRITES_MAX = 2000
FULL_DISK = 'nothing was lost: free some disk space and start again'


def progress(gate):
    return [line for line in gate.log if '"event":"store_migrat' in line]


def schema(data):
    with contextlib.closing(sqlite3.connect(data / 'counterfoil.db')) as db:
        for check in 'integrity_check', 'quick_check':  # `store migrate` uses the second
            assert db.execute(f'PRAGMA {check}').fetchall() == [('ok',)]
        return db.execute('PRAGMA user_version').fetchone()[0]


def starts(gate):
    try:
        gate.start()
    except AssertionError:
        assert not gate.is_running
        return False
    return True


def assert_complete(store):
    store.gate.start()
    store.assert_searches()
    store.assert_replays()
    assert store.send(PAYMENTS, {'invoice': 'INV-new'}).outcome == 'created'
    store.gate.stop()
    assert schema(store.gate.data) > RELEASED_SCHEMA


def test_only_the_first_start_logs_progress(store):
    store.gate.start().stop()
    lines = list(map(json.loads, progress(store.gate)))
    stages = {number: list(stage) for number, stage in itertools.groupby(lines, lambda line: line['schema'])}
    assert list(stages) == [RELEASED_SCHEMA + 1, schema(store.gate.data)]
    for first, *_, middle, last in stages.values():
        assert (first['event'], last['event']) == ('store_migrating', 'store_migrated')
        assert 0 == first['percent'] < middle['percent'] < last['percent'] == 100
    store.gate.restart().stop()
    assert len(progress(store.gate)) == len(lines)


def test_a_restarted_task_is_shown_the_writes_in_older_search_blocks(store):
    """The blocks were written before those writes had entries, which are found only through blocks."""
    remarks = {'route': 'POST /remarks', 'unique': {'per': 'content', 'confirm': True}}
    store.gate.write_config(json.dumps(store.settings | {'actions': ACTIONS | {'remarks': remarks}}))
    for n in range(2):
        store.gate.start()
        refusal = store.send('/remarks', {'text': 'Paid'}, task=f'job-{n}')
        assert (refusal.status, refusal.json()['message'].count('Made: payments')) == (422, len(INVOICES) // 2)
        store.gate.stop()
    assert not store.writes()


def fail_and_recover(store, fault, nth):
    """Strikes at the nth write or sync of a start. Returns the last message, or None if the start had fewer."""
    machine, gate = store.machine, store.gate
    machine.arm(fault, nth, FOREVER, errno.ENOSPC)
    if starts(gate):
        is_struck = machine.calls >= nth
        gate.kill9()
        if not is_struck:
            return None
    else:
        assert gate.process.returncode == (1 if fault == 'error' else -signal.SIGKILL), gate.tail()
        if fault == 'error' and 'store_migrated' not in gate.tail():
            assert 'space' in gate.log[-1], gate.tail()
    message = ''.join(gate.log[-1:])
    machine.disarm()
    assert_complete(store)
    return message


@pytest.mark.parametrize('step', [31, pytest.param(1, marks=pytest.mark.long)])
@pytest.mark.parametrize('fault, expected', [('torn', 'store_migrating'), ('error', FULL_DISK)], ids=['kill', 'full'])
@pytest.mark.every_case
def test_fault_at_any_write_loses_nothing(tmp_path, fault, expected, step):
    messages = []
    for nth in range(step // 2 + 1, WRITES_MAX, step):
        home = tmp_path / str(nth)
        home.mkdir()
        with unpacked(home) as store:
            message = fail_and_recover(store, fault, nth)
        shutil.rmtree(home)
        if message is None:
            break
        messages.append(message)
    assert any(expected in message for message in messages), messages


def test_small_disk_is_named_and_enough_room_finishes_the_migration(store, tmp_path):
    """Each start has a little more room than the one before, on a real file system."""
    if not can_mount(tmp_path / 'disk'):
        pytest.skip('needs the right to mount a tmpfs')
    disk = SmallDisk(tmp_path / 'disk', 32 << 20)
    try:
        store.gate.data = shutil.copytree(store.gate.data, disk.directory / 'data')
        schema(store.gate.data)  # as a clean stop, this removes the write-ahead log, which would give room
        for room in range(16 << 10, 4 << 20, 32 << 10):
            filler = disk.fill(leave=room)
            if starts(store.gate):
                break
        assert FULL_DISK in '\n'.join(store.gate.log)
        store.assert_searches()
        store.gate.stop()
        filler.unlink()
        assert_complete(store)
    finally:
        store.gate.stop()
        disk.release()


def offline(store, *arguments):
    done = command(*arguments, cwd=store.gate.directory, env=store.gate.env)
    assert done.returncode == 0, done.stderr
    return done


def test_commands_that_read_a_stopped_store_do_not_migrate_it(store):
    """So a backup by the new program is still one for the old program."""
    data = store.gate.data
    offline(store, 'config', 'check', store.gate.config_file)
    offline(store, 'vault', 'show', '--data', data)
    verified = command('audit', 'verify', '--state', data, '--vkey', (data / 'keys/audit.vkey').read_text().strip())
    assert f' {2 * BLOCK_ROWS} differ, 0 purged, 0 unreadable' in verified.stdout  # the copies have no audit entries
    offline(store, 'audit', 'export', data, 'exported')
    offline(store, 'backup', 'copy', '--data', data)
    assert schema(data) == RELEASED_SCHEMA
    offline(store, 'restore', 'copy', '--data', 'restored')
    assert schema(store.gate.directory / 'restored') == RELEASED_SCHEMA


@pytest.mark.parametrize('name', ['audit', 'vault'])
def test_keys_rotate_before_the_first_start(store, name):
    printed = offline(store, name, 'rotate', '--data', store.gate.data).stderr
    assert ('store_migrating' in printed) == (schema(store.gate.data) > RELEASED_SCHEMA) == (name == 'audit')
    assert_complete(store)


@pytest.mark.long  # it builds the release
def test_only_a_backup_leads_back_to_the_old_release(store, release_0_10_0):
    offline(store, 'backup', 'copy', '--data', store.gate.data)
    store.gate.start().stop()
    store.gate.env['FAULT_PROGRAM'] = str(release_0_10_0)
    assert not starts(store.gate) and 'written by a newer counterfoil' in store.gate.tail()
    shutil.rmtree(store.gate.data)
    offline(store, 'restore', 'copy', '--data', store.gate.data)
    store.gate.start()
    store.assert_searches()
    store.assert_replays()


def test_run_waits_for_a_long_migration(store, shell, clock):
    """The test holds the directory's lock, and repeats a real migration's log at one line in five minutes."""
    store.gate.start().stop()
    data = store.gate.data
    shell.use(clock)
    with open(data / 'lock') as lock, open(data / 'gate.log', 'w') as log:
        fcntl.flock(lock, fcntl.LOCK_EX)
        run = shell.start(('--config', store.gate.config_file, '--data', data), ['echo', 'started'])
        for line in itertools.takewhile(lambda each: 'store_migrating' in each, progress(store.gate)):
            print(line, file=log, flush=True)
            assert any(f'migrates its store: {json.loads(line)["percent"]}%' in each for each in run.stderr)
            clock.advance(300)
    try:
        assert shell.finish(run).stdout == 'started\n'
    finally:
        command('stop', '--data', data)
