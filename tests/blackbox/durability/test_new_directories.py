"""A directory that the program creates for durable data survives a power failure."""
import pytest

from audit.test_audit import verify
from harness.caller import Caller
from harness.fault import Machine, needs_machine
from harness.gate import command, config_file, config, is_static
from harness.waiting import eventually

pytestmark = needs_machine


def record_syncs(tmp_path, directory):
    machine = Machine(tmp_path, directory)
    machine.keep_synced()
    return machine


@pytest.fixture
def home(tmp_path):
    (tmp_path / 'home').mkdir()
    return tmp_path / 'home'


def test_audit_log_of_the_first_start(start_gate, upstream, tmp_path, path, token):
    # Without a restart, SQLite does not sync the data directory after audit/ is created.
    data = tmp_path / 'data'
    machine = record_syncs(tmp_path, data)
    settings = config(upstream, audit={'checkpoint_entries': 1})
    gate = start_gate(None, settings, data=data, env=machine.env)
    gate.post(path, token)
    eventually(lambda: 'checkpoint' in machine.names('audit'), what='a synced checkpoint')
    gate.kill9()
    machine.cut_power()
    assert (data / 'audit' / 'checkpoint').exists()
    assert verify(gate)[0] == 'ok'


def test_data_directory(start_gate, upstream, tmp_path, home):
    machine = record_syncs(tmp_path, home)
    start_gate(upstream, data=home / 'data', env=machine.env)
    assert 'data' in machine.names('')


def test_parents_of_a_runs_data_directory(tmp_path, home):
    machine = record_syncs(tmp_path, home)
    data = home / 'state' / 'data'
    file = config_file(tmp_path, 'http://127.0.0.1:9')
    done = command('run', '--config', file, '--data', data, '--', 'true', env=machine.env)
    command('stop', '--data', data)
    assert done.returncode == 0, done
    assert 'state' in machine.names('')


@pytest.mark.skipif(is_static(), reason='the caller cannot preload into a static program')
def test_journal_directory(upstream, tmp_path, home, path):
    machine = record_syncs(tmp_path, home)
    assert Caller(home).call(upstream.url + path, {}, env=machine.env).status == 0
    assert 'state' in machine.names('')
