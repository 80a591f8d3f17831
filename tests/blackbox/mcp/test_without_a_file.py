"""Only a file declares writes, so no MCP command pretends to protect a server without one."""
import json
import os
import shutil
import subprocess
import sys

import pytest

from harness.gate import BINARY
from harness.mcp import SERVER, outcome
from harness.postgres import ON_POSTGRES

from .test_install import write
from .test_install_path import COPY, place

INITIALIZE = json.dumps({'jsonrpc': '2.0', 'id': 1, 'method': 'initialize', 'params': {}}) + '\n'
REMOVED = [('--only', 'write by id'), ('--guard', 'write'), ('--read', 'get_*'), ('--repeatable', 'write'),
           ('--idempotent', 'write'), ('--repeat-window', '1h')]


def server(user):
    return '--wrap', '--', sys.executable, '-IS', SERVER, user.home


def refusal(user, *arguments):
    """The error, which the host gets too. The server has not started."""
    ran = user.run(*arguments, input=INITIALIZE, status=2)
    response = json.loads(ran.stdout)
    assert response['id'] == 1 and response['error']['message'] in ran.stderr
    assert not (user.home / 'received').exists()
    return response['error']['message']


@pytest.mark.parametrize('options', [(), ('--name', 'mail'), ('--approve', 'write'), ('--host', '127.0.0.1:9'),
                                     ('--profile', 'gitea=127.0.0.1:9')], ids=lambda options: ''.join(options[:1]))
def test_wrapper_with_only_options_is_refused(user, options):
    error = refusal(user, 'mcp', *options, *server(user))
    assert 'needs --config' in error and 'counterfoil mcp init' in error and not (user.home / '.local').exists()


@pytest.mark.parametrize('options', [(), ('--upstream', 'http://127.0.0.1:9')], ids=['plain', 'upstream'])
def test_own_tools_without_a_file_are_refused(user, options):
    assert 'needs --config' in refusal(user, 'mcp', *options)


@pytest.mark.every_case
@pytest.mark.parametrize('option', REMOVED, ids=lambda option: option[0])
def test_removed_option_is_refused(user, option):
    file = write(user.file, 'version: 2\n')
    for command in ('mcp', '--config', file), ('mcp', 'tools'):
        error, = user.run(*command, *option, *server(user), input=INITIALIZE, status=2).stderr.splitlines()
        assert f'{option[0]} was removed; ' in error and 'docs/guide/upgrade.md' in error
    assert not (user.home / 'received').exists()


def test_file_without_version_2_is_refused(user):
    file = write(user.file, 'mcp: {repeat_window: 1h}\n')
    assert 'docs/guide/upgrade.md' in refusal(user, 'mcp', '--config', file, *server(user))


@pytest.mark.skipif(ON_POSTGRES, reason='a run without a file uses SQLite')
def test_wrapper_in_a_run_without_a_file_is_refused(user):
    assert 'needs --config' in refusal(user, 'run', '--', BINARY.resolve(), 'mcp', '--name', 'mail', *server(user))


def test_run_gives_its_file_only_to_a_server_that_it_lists(host, user):
    run = host.binary.resolve(), 'run', *host.declare(), '--'
    assert 'does not list this server' in refusal(user, *run[1:], run[0], 'mcp', '--name', 'other', *server(user))
    client = host.connect('--name', 'mail', parent=run)
    assert [outcome(client.call()) for _ in range(2)] == ['created', 'possible-repeat'] and host.effects() == 1
    assert client.close() == 0


@pytest.mark.skipif(ON_POSTGRES, reason='serve without a file uses SQLite')
def test_serve_without_a_file_takes_no_wrapper_or_run(user):
    data = '--data', user.home / 'data'
    with subprocess.Popen([BINARY, 'serve', '--upstream', 'http://127.0.0.1:9', *data, '--listen', '127.0.0.1:0',
                           '--admin', '127.0.0.1:0'], stdout=subprocess.PIPE, env=user.env) as serve:
        try:
            assert serve.stdout.readline()
            assert 'restart it with --config' in refusal(user, 'mcp', *data, *server(user))
            ran = user.run('run', *data, '--host', '127.0.0.1:9', '--', 'true', status=2)
            assert 'restart it with --config' in ran.stderr
        finally:
            serve.terminate()


def test_tools_are_shown_as_a_new_file_would_treat_them(user):
    rows = {line.split()[0]: line.split()[1] for line in user.run('mcp', 'tools', *server(user)).stdout.splitlines()}
    assert (rows['write'], rows['look']) == ('recorded', 'read')


def installed(*options, program='/opt/old/counterfoil'):
    return {'command': program, 'args': ['mcp', '--name', 'mail', *map(str, options), '--installed', '--wrap', '--',
                                         'server']}


def test_install_refreshes_only_the_entries_that_have_a_file(user):
    rules = write(user.home / 'rules.yaml', 'version: 2\nundeclared: deny\n')
    old = write(user.home / 'old.yaml', 'mcp: {repeat_window: 1h}\n')
    others = {'bare': installed(), 'new': {'command': 'server'}, 'far': {'url': 'http://127.0.0.1:9/mcp'},
              'own': {'command': 'counterfoil', 'args': ['mcp', '--wrap', '--', 'server']}}
    file = user.add(kept=installed('--config', rules), old=installed('--config', old),
                    edited=installed('--config', rules, '--only=write by id'), **others)
    said = user.run('mcp', 'install', '--yes').stdout
    entries = json.loads(file.read_text())['mcpServers']
    assert entries['kept']['args'] == ['mcp', '--host-file', str(file), *installed('--config', rules)['args'][1:]]
    assert os.access(entries['kept']['command'], os.X_OK) and {name: entries[name] for name in others} == others
    assert '1 of 7 servers protected' in said and '3 without a file: run counterfoil mcp init' in said
    assert 'its file is not trusted or does not load' in said and 'has a removed option' in said


def test_only_install_replaces_the_copy_that_hosts_start(user):
    """It does so also for an entry without a file, whose wrapper then tells its host what to do."""
    copy, program = place(user.home / COPY, b'old'), place(user.home / 'download' / 'counterfoil')
    entry = user.server('mail')
    user.add(mail={'command': str(copy), 'args': ['mcp', '--name', 'mail', '--installed', '--wrap', '--',
                                                  entry['command'], *entry['args']]})
    spare = shutil.copy(user.project / '.mcp.json', user.home / 'spare.json')

    def run(*arguments):
        subprocess.run([program, *arguments], cwd=user.project, env=user.env, input=b'', timeout=60, check=True)

    run('mcp', 'init', '--yes', '--protect', '*/write')
    run('run', '--config', user.file, '--', 'true')
    run('mcp', 'tools', '--', entry['command'], *entry['args'])
    run('mcp', 'install', '--dry-run')
    run('mcp', 'uninstall', spare)
    run('stop', '--config', user.file)
    assert copy.read_bytes().endswith(b'old')
    run('mcp', 'install', '--yes')
    assert copy.read_bytes() == program.read_bytes()
