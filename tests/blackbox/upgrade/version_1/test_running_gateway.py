"""A new program beside the running gateway of release 0.3.0, which has only version 1."""
import json
import shutil
import signal

import pytest

from harness.gate import BINARY
from harness.mcp import outcome

from ..test_running_gateway import KEYED, WRITE, assert_refused, runs

pytestmark = pytest.mark.slow  # builds release 0.3.0
HOST = ('--host', '127.0.0.1')


def test_run_moves_on_when_the_old_gateway_stops(shell, api, released):
    shell.binary = released
    shell.open(*HOST)
    shell.binary = BINARY
    run = shell.open(*HOST)
    first = run.curl(*KEYED, api.url + '/x')
    shell.stop_gateway(signal.SIGKILL)
    assert run.curl(*KEYED, api.url + '/x') == first and runs(BINARY, shell)
    assert ': 2 writes, 1 replayed' in shell.finish(run.process, '\n').stderr


@pytest.mark.parametrize('case', ['option', 'task', 'profile', 'variable', 'file', 'record', 'remembered observe'])
def test_busy_old_gateway_is_refused_if_it_cannot_honour_the_settings(shell, api, released, case):
    """Once it is idle, the same command starts."""
    settings = {'variable': {'upstreams': {'api': {'url': '${API}', 'hosts': ['api.example.com']}}},
                'remembered observe': {'without_token': 'observe'}}.get(case, {})
    named, other = shell.configure(**settings), shell.home / 'other.yaml'
    shutil.copy(named[1], other)
    if case == 'record':
        other.write_text(json.dumps({**json.loads(other.read_text()), 'undeclared': 'record'}))
    shell.binary = released
    old = shell.open(*named, *HOST, env={'API': api.url + '/production'})
    shell.binary = BINARY
    options, cause = {'option': (('--guard', 'POST /x'), 'does not support --guard'),
                      'task': (('--task', 'a'), 'does not support --task'),
                      'profile': (('--profile', 'gitea'), "another run's proxy"),
                      'variable': (named, 'its own value of API'),
                      'file': (('--config', other), 'not started with this configuration file'),
                      'record': (('--config', other), 'does not support undeclared: record'),
                      'remembered observe': ((), 'turn protection off')}[case]

    def start():
        return shell.under((*options, *HOST), ['true'], env={'API': api.url + '/staging'})

    assert_refused(start(), cause)
    assert old.curl(*WRITE, api.url + '/x')[0] == 201
    old.end()
    assert start().returncode == 0 and runs(BINARY, shell)


def test_busy_old_gateway_applies_a_remembered_file(shell, released):
    shell.binary = released
    named = shell.configure(repeat_window='1h', mcp={'without_token': 'refuse'})
    assert outcome(shell.connect(*named).call()) == 'key-missing'
    shell.binary = BINARY
    assert outcome(shell.connect().call()) == outcome(shell.connect(*named).call()) == 'key-missing'


def test_socket_that_a_killed_command_left_hidden_is_restored(shell, released):
    shell.binary = released
    old = shell.connect()
    old.call()
    (shell.data / 'gate.sock').rename(shell.data / 'gate.sock.old')
    shell.binary = BINARY
    assert outcome(shell.connect().call(n=1)) == outcome(old.call(n=2)) == 'created'
