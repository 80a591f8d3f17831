"""A new program beside the running gateway of an older one."""
import json
import os
import shutil
import subprocess

import pytest

from harness.gate import BINARY, command
from harness.mcp import is_alive, operation, outcome
from harness.upstream import Hold, held
from harness.waiting import eventually

WRITE = ('--json', '{"title": "a"}')
KEYED = ('-H', 'Idempotency-Key: one', *WRITE)
NOTICE = 'from an older release and in use'
BY_N = {'unique': {'by': ['n']}}
NO_WAIT = {'io.counterfoil/wait': 0}


@pytest.fixture(scope='session')
def next_release(tmp_path_factory):
    """A copy of the program with a higher release number."""
    version = command('--version').stdout.split()[1].encode()
    program = tmp_path_factory.mktemp('next') / 'counterfoil'
    program.write_bytes(BINARY.read_bytes().replace(version + b'\0', b'9' + version[1:] + b'\0'))
    program.chmod(0o755)
    return program


@pytest.fixture(params=['same protocol',
                        *(pytest.param(release, marks=pytest.mark.long) for release in ('0.7.0', '0.8.0', '0.9.0'))])
def programs(request, shell):
    """The old program, which the shell starts with, and the new one."""
    old = {'0.7.0': 'release_0_7_0', '0.8.0': 'release_0_8_0', '0.9.0': 'release_0_9_0'}.get(request.param)
    pair = (request.getfixturevalue(old), BINARY) if old else (BINARY, request.getfixturevalue('next_release'))
    if f' {request.param}' in command('--version').stdout:  # the version number has not been raised yet
        pair = pair[0], request.getfixturevalue('next_release')
    shell.binary = pair[0]
    return pair


@pytest.fixture
def file(shell, api):
    """The options that select a file which every release since 0.7.0 can read."""
    return shell.declare(undeclared='record', upstreams={'default': {'url': api.url}}, mcp_servers={'mail': {}},
                         actions={'post': {'route': 'POST /x'}, 'write': {'tool': 'mail/write', **BY_N},
                                  'merge': {'tool': 'mail/merge', 'approval': {'when': 'always'}, **BY_N}})


@pytest.fixture
def connect(shell, file):
    return lambda: shell.connect(*file, '--name', 'mail')


def gateway_program(shell):
    with open(f'/proc/{shell.gateway_pid()}/cmdline') as arguments:
        return arguments.read().partition('\0')[0]


def runs(program, shell):
    return gateway_program(shell) == os.path.realpath(program)


def assert_refused(ran, cause):
    assert ran.returncode == 2 and cause in ran.stderr and 'kill' not in ran.stderr
    assert 'another --data' not in ran.stderr  # there, every retry would be sent again


def test_idle_gateway_is_replaced_and_its_results_replay(shell, api, programs, file):
    old = shell.open(*file)
    first = old.curl(*KEYED, api.url + '/x')
    old.end()
    pid, shell.binary = shell.gateway_pid(), programs[1]
    new = shell.open(*file)
    assert runs(programs[1], shell) and not is_alive(pid)
    assert new.curl(*KEYED, api.url + '/x') == first and api.effects('/x') == 1


def test_wrappers_that_start_together_replace_it_once(shell, programs, connect):
    old = connect()
    old.call(n=9)
    old.close()
    eventually(lambda: all(run['ended'] for run in admin(shell, '/api/runs')['runs']))
    shell.binary = programs[1]
    clients = [connect() for _ in range(5)]
    assert [outcome(client.call(n=n)) for n, client in enumerate(clients)] == ['created'] * 5
    assert runs(programs[1], shell) and (shell.data / 'gate.log').read_text().count('"draining"') == 1


def admin(shell, path):
    url = json.loads((shell.data / 'gate.json').read_text())['admin']
    token = (shell.data / 'admin-token').read_text().strip()
    return json.loads(subprocess.check_output(['curl', '-sS', '--noproxy', '*', '--oauth2-bearer', token, url + path]))


def test_busy_gateway_serves_both_programs(shell, api, programs, file, connect):
    """The old host has sent nothing yet, so only its connection shows that it is there."""
    old = connect()
    eventually(lambda: (shell.home / 'received').exists())
    pid, shell.binary = shell.gateway_pid(), programs[1]
    new, run = connect(), shell.open(*file)
    assert outcome(new.call(n=1)) == 'created' and new.close() == 0
    assert run.curl(*KEYED, api.url + '/x') == run.curl(*KEYED, api.url + '/x') and api.effects('/x') == 1
    printed = shell.finish(run.process, '\n').stderr
    assert NOTICE in printed and ': 2 writes, 1 replayed' in printed
    assert outcome(old.call(n=2)) == 'created' and shell.gateway_pid() == pid
    assert shell.run('op', 'list').returncode == 0


def test_write_in_flight_keeps_the_gateway(shell, api, programs, file):
    hold, old = Hold(), shell.open(*file)
    api.plan('/x', held(hold))
    client = old.curl(*KEYED, api.url + '/x', wait=False)
    hold.wait_entered()
    client.kill()
    old.end()
    pid, shell.binary = shell.gateway_pid(), programs[1]
    new = shell.open(*file)
    hold.release()
    assert new.curl(*KEYED, api.url + '/x')[0] == 201
    assert (api.effects('/x'), shell.gateway_pid()) == (1, pid)


def test_pending_approval_keeps_the_gateway(shell, programs, connect):
    old = connect()
    id = operation(old.call('merge', NO_WAIT, n=1))['id']
    old.close()
    pid, shell.binary = shell.gateway_pid(), programs[1]
    result = connect().call('merge', NO_WAIT, n=1)
    assert (outcome(result), operation(result)['id'], shell.gateway_pid()) == ('awaiting_approval', id, pid)


def test_older_program_uses_a_newer_gateway(shell, api, programs, file, connect):
    shell.binary = programs[1]
    shell.open(*file).end()
    pid, shell.binary = shell.gateway_pid(), programs[0]
    run = shell.open(*file)
    assert run.curl(*KEYED, api.url + '/x') == run.curl(*KEYED, api.url + '/x') and api.effects('/x') == 1
    assert ': 2 writes, 1 replayed' in shell.finish(run.process, '\n').stderr
    assert outcome(connect().call(n=9)) == 'created' and shell.gateway_pid() == pid


def test_serve_is_never_replaced(shell, programs, file):
    serve = subprocess.Popen([programs[0], 'serve', *file, '--data', shell.home / 'data', '--listen', '127.0.0.1:0',
                              '--admin', '127.0.0.1:0'], stdout=subprocess.PIPE)
    shell.processes.append(serve)
    assert serve.stdout.readline()
    shell.binary = programs[1]
    client = shell.connect('--data', shell.home / 'data', '--name', 'mail')
    assert outcome(client.call(n=9)) == 'created' and serve.poll() is None


@pytest.mark.parametrize('change', ['replaced', 'deleted'])
def test_run_restarts_its_gateway_after_its_file_has_gone(shell, api, next_release, change, file):
    shell.binary = shutil.copy(BINARY, shell.home / 'counterfoil')
    run = shell.open(*file)
    first = run.curl(*KEYED, api.url + '/x')
    os.unlink(shell.binary)
    if change == 'replaced':
        os.link(next_release, shell.binary)
    shell.stop_gateway()
    assert run.curl(*KEYED, api.url + '/x') == first and api.effects('/x') == 1


@pytest.mark.slow  # builds release 0.7.0
def test_new_setting_beside_a_busy_0_7_0_gateway_names_that_gateway(shell, api, release_0_7_0):
    """The old gateway's own error would advise `per: task` instead."""
    def declare(unique):
        return shell.configure(version=2, upstreams={'default': {'url': api.url}},
                               actions={'mail': {'route': 'POST /x', 'unique': unique}})

    shell.binary = release_0_7_0
    old = shell.open(*declare({'by': ['title']}))
    shell.binary, named = BINARY, declare({'per': 'content'})
    cause = 'from an older release and does not support unique.per: content'
    assert_refused(shell.under(named, ['true']), cause)
    assert_refused(shell.run('mcp', *named, '--name', 'files', '--wrap', '--', 'true'), cause)
    old.end()
    assert shell.under(named, ['true']).returncode == 0 and runs(BINARY, shell)


@pytest.mark.long
def test_values_for_each_field_are_refused_beside_a_busy_0_9_0_gateway(shell, api, release_0_9_0):
    """Once it is idle, it is replaced."""
    def declare(values):
        probe = {'get': '/find?title={title}', 'found': {'status': 200}, 'absent': {'status': 404}, 'values': values}
        return shell.configure(version=2, upstreams={'default': {'url': api.url}},
                               actions={'mail': {'route': 'POST /x', 'unique': {'by': ['title']}, 'probe': probe}})

    shell.binary = release_0_9_0
    old = shell.open(*declare('[a-z]+'))
    shell.binary, named = BINARY, declare({'title': '.*'})
    assert_refused(shell.under(named, ['true']), 'from an older release and does not support a mapping in probe.values')
    old.end()
    assert shell.under(named, ['true']).returncode == 0 and runs(BINARY, shell)


@pytest.mark.long
def test_installed_wrapper_keeps_the_content_keys_of_0_8_0(shell, release_0_8_0):
    """They have no directory, and neither have those of a wrapper that is still the old program."""
    def call(binary, **arguments):
        shell.binary = binary
        client = shell.connect(*file, '--name', 'mail', '--installed')
        result = client.call(**arguments)
        client.close()
        return operation(result).get('problem') or outcome(result)

    file = shell.configure(version=2, mcp_servers={'mail': {}},
                           actions={'send': {'tool': 'mail/write', 'unique': {'per': 'content', 'for': '1h'}}})
    lost = {'reply': {'result': {'isError': True, 'content': []}}}
    assert [call(release_0_8_0, ref='a'), call(release_0_8_0, **lost)] == ['created', 'outcome-unknown']
    old = shell.gateway_pid()
    assert shell.run('stop', '--data', shell.data).returncode == 0
    eventually(lambda: not is_alive(old))
    assert [call(BINARY, ref='a'), call(BINARY, **lost)] == ['replayed', 'outcome-unknown']
    assert [call(BINARY, ref='b'), call(release_0_8_0, ref='b')] == ['created', 'replayed']
    assert runs(BINARY, shell) and shell.effects() == 3
