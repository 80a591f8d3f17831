"""What a run and its errors tell the user, with each printed command pasted into a shell."""
import json
import os
import pty
import re
import select
import socket
import subprocess
import time
import urllib.parse

import pytest

from harness.gate import config
from harness.mcp import check_sanitizers, is_alive
from harness.people import person
from harness.postgres import ON_POSTGRES
from harness.run import PRINT_AND_WAIT, Run, read_summary
from harness.upstream import drop
from harness.waiting import WAIT_SECONDS, eventually

from .files import CONTENT, KEYED, declare, protect
from .test_writes import WRITE

LOOPBACK = ('--host', '127.0.0.1')
AWKWARD = "it's $HOME"


def paste(shell, text, folder='tmp', stdin=''):
    """Runs the first command in `text` outside the run, by default from another directory."""
    command = (re.search('`(counterfoil .*?)`', text) or re.search(': (counterfoil .*)', text))[1]
    ran = subprocess.run(['sh', '-c', 'counterfoil() { "$0" "$@"; }; ' + command, shell.binary], env=shell.variables,
                         cwd=shell.home / folder, input=stdin, capture_output=True, text=True, timeout=WAIT_SECONDS)
    assert ran.returncode == 0, (command, ran.stderr)
    return ran.stdout


def post(run, server, *arguments):
    return json.loads(run.curl(*WRITE, *arguments, server.url + '/x')[1])


@pytest.mark.parametrize('named_by, source', [('option', 'report'), ('config', 'report'), ('option', 'api')])
def test_unknown_write_is_shown_after_the_gateway_has_exited(shell, plain, named_by, source):
    shell.data = shell.home / AWKWARD
    run = shell.open(*protect(shell, plain), *(('--data', AWKWARD) if named_by == 'option' else ()))
    plain.plan('/x', drop())
    error = post(run, plain)
    run.end()
    [line] = run.report
    [item] = eventually(lambda: shell.ask('op', 'runs', '--data', shell.data)['runs'][0]['attention'])['items']
    shell.stop_gateway()
    assert error['operation']['id'] in paste(shell, {'report': line, 'api': item['next']}[source])


def test_only_the_admin_token_is_told_the_data_directory(shell, start_gate, plain):
    gate = start_gate(config=config(plain, version=2, actions={'x': {'route': 'POST /x', 'unique': CONTENT}}))
    plain.plan('/x', drop())
    shell.under(('--data', gate.data, *LOOPBACK), ('curl', '-sd', 'a', *[plain.url + '/x'] * 2))
    eventually(lambda: f' --data {gate.data}`'.encode() in gate.operator('/api/runs').body)
    for role in 'operator', 'approver', 'auditor':
        body = person(gate, role, role, all_accounts=True).ask('/api/runs').body
        assert b'op show' in body and b'--data' not in body
    assert plain.effects() == 1


def configure_missing_secret(shell, server):
    shell.data = shell.home / AWKWARD
    return shell.declare(upstreams={'api': {'url': server.url, 'hosts': ['127.0.0.1'],
                                            'credential': {'secret': 'api-token', 'allow_unauthenticated': True},
                                            'accounts': 'all'}}, undeclared='record',
                         actions={'x': {'upstream': 'api', 'route': 'POST /x', 'unique': CONTENT}})


def test_report_leads_to_the_missing_secret(shell, plain):
    run = shell.open(*configure_missing_secret(shell, plain))
    post(run, plain)
    run.end()
    [line] = run.report
    assert 'secret for its upstream is not set' in line and not plain.seen()
    assert 'api-token' in paste(shell, line)
    shell.stop_gateway()
    assert 'api-token' in paste(shell, line)


@pytest.mark.parametrize('arguments', [WRITE, ()], ids=['write', 'read'])
def test_missing_secret_is_set_with_the_printed_command(shell, plain, arguments):
    options = configure_missing_secret(shell, plain)
    run = shell.open(*options)
    key = shell.ask('key', 'create', '--account', 'a', '--agent', 'b', '--data', shell.data)['key']
    for_agent = shell.open(*options, env={'COUNTERFOIL_KEY': key}).curl(*arguments, plain.url + '/other')[1]
    assert 'secret set' in for_agent and '--data' not in for_agent
    paste(shell, json.loads(run.curl(*arguments, plain.url + '/x')[1])['message'], stdin='real-token')
    assert run.curl(*arguments, plain.url + '/x')[0] < 300
    assert [seen.get('Authorization') for seen in plain.seen()] == ['Bearer real-token']


@pytest.mark.parametrize('source', ['error', 'tool', 'report', 'api'])
def test_restore_is_acknowledged_with_the_printed_command(shell, plain, source):
    shell.data = shell.home / AWKWARD
    options = declare(shell, plain, {'x': {'route': 'POST /x', 'unique': CONTENT},
                                     'write': {'tool': 's/write', 'unique': CONTENT}}, mcp_servers={'s': {}})
    shell.open(*options, *LOOPBACK).end()
    shell.stop_gateway()
    assert shell.run('restore', '--in-place', *options).returncode == 0
    [block] = shell.connect(*options, '--name', 's').call()['content']
    run = shell.open(*options, *LOOPBACK)
    error = post(run, plain)
    run.end()
    [item] = eventually(lambda: shell.ask('op', 'runs', '--data', shell.data)['runs'][0]['attention'])['items']
    shell.stop_gateway()
    texts = {'error': error['message'], 'tool': block['text'], 'report': run.report[0], 'api': item['next']}
    paste(shell, texts[source].removesuffix(' Counterfoil: restore-hold.'))
    assert shell.open(*options, *LOOPBACK).curl(*WRITE, plain.url + '/x')[0] == 201 and plain.effects() == 1


def test_commands_for_an_unknown_write_of_a_task(shell, plain):
    shell.data = shell.home / AWKWARD
    options = (*protect(shell, plain, unique={'per': 'task'}), '--task', 'job')
    run = shell.open(*options)
    plain.plan('/x', drop())
    error = post(run, plain)
    run.end()
    shell.stop_gateway()
    (shell.home / 'tmp' / 'FILE').write_text('{"id": "found"}')
    assert 'add --did-not or --happened --response FILE to this command' in error['detail']
    paste(shell, error['detail'] + ' --happened --response FILE')
    assert post(shell.open(*options), plain) == {'id': 'found'} and len(plain.seen()) == 1


@pytest.mark.parametrize('key', [(), ('-H', 'Idempotency-Key: k')])
def test_retry_of_a_resolved_write_is_told_its_reference(shell, plain, key):
    run = shell.open(*(shell.declare(**KEYED) if key else protect(shell, plain)), *LOOPBACK)
    plain.plan('/x', drop())
    lost = post(run, plain, *key)['operation']['id']
    shell.ask('op', 'resolve', lost, '--happened', '--reference', 'tkt_2', '--why', 'seen')
    error = post(run, plain, *key)
    assert error['status'] == 410 and 'tkt_2' in error['message'] and len(plain.seen()) == 1


@pytest.mark.slow
@pytest.mark.skipif(ON_POSTGRES, reason='the directory of a PostgreSQL store is never skipped')
def test_serve_in_the_same_directory_does_not_hide_the_run(shell, start_gate, plain):
    gate = start_gate(plain, data=shell.home / 'counterfoil-data')
    file = protect(shell, plain)[1].rename(shell.home / 'run.yaml')  # commands would find counterfoil.yaml
    run = shell.open('--config', file)
    plain.plan('/x', drop())
    lost = post(run, plain)['operation']['id']
    run.end()
    assert lost in paste(shell, run.report[0], '.') and shell.ask('op', 'list')['operations'] == []
    gate.stop()
    assert lost in shell.run('op', 'show', lost).stdout
    assert lost in shell.run('op', 'list').stdout
    for script in 'status', 'op list --json', 'op explain x --json', 'key create --account a --agent b':
        ran = shell.run(*script.split())
        assert (ran.returncode, ran.stdout) == (1, '') and f'pass --data {shell.data}' in ran.stderr, script
    shell.stop_gateway()
    assert '/#/link/' in shell.run('console').stdout
    assert str(gate.data) in shell.run('backup', 'copy.tar').stderr


def test_worker_hears_of_duplicates_before_it_exits(file_shell, plain):
    """One line for three paths, and none on a terminal. The report at the end is complete."""
    file_shell.open(*LOOPBACK).end()  # a terminal is told of a new store
    screen, terminal = pty.openpty()
    interactive = Run(file_shell, file_shell.start(LOOPBACK, PRINT_AND_WAIT, stderr=terminal))
    for _ in range(2):
        post(interactive, plain)
    worker = file_shell.open(*LOOPBACK)
    worker.curl(*WRITE, *(f'{plain.url}/{path}' for path in 'aabbcc'))
    assert select.select([worker.process.stderr], [], [], WAIT_SECONDS)[0]
    stderr = worker.process.communicate('\n', timeout=WAIT_SECONDS)[1]
    check_sanitizers(stderr)
    summary, report = read_summary(stderr)
    assert stderr.splitlines()[:2] == [f'counterfoil: during {worker.id}: {report[0]}', summary] and len(report) == 3
    assert not select.select([screen], [], [], 0)[0]
    os.close(screen)
    os.close(terminal)


def test_stop_does_not_wait_for_the_console(shell):
    shell.open(*LOOPBACK).end()
    shell.console()
    link = urllib.parse.urlsplit(shell.run('console').stdout)
    with socket.create_connection((link.hostname, link.port)):
        assert shell.run('stop').returncode == 0 and not (shell.data / 'gate.json').exists()


@pytest.mark.skipif(ON_POSTGRES, reason='the clock would outrun the lease')
def test_gateway_stays_up_for_a_console_link(shell, clock):
    shell.use(clock)
    assert shell.run('console').returncode == 0
    pid = shell.gateway_pid()
    clock.advance(3000)
    time.sleep(1)  # an idle gateway would exit
    assert is_alive(pid)
    eventually(lambda: clock.advance(600) or not is_alive(pid))


def test_mistakes_name_their_cause(shell):
    assert 'put -- before' in shell.run('run', *LOOPBACK, 'true').stderr
    file = shell.declare(actions={'pay': {'route': 'POST /x', 'fields': {'n': {'type': 'integer', 'max': 1}}}})[1]
    assert 'did you mean maximum?' in shell.run('config', 'check', file).stderr
    file = file.rename(file.with_name('home'))
    shell.env['HOME'] = str(file)
    error = shell.run('run', '--', 'true').stderr
    assert f'cannot create {file}/.local: Not a directory' in error and '--data' in error


def test_serve_after_a_run_names_the_command_that_frees_the_directory(shell, plain, tmp_path):
    data = tmp_path / 'shared'
    run = shell.open(*shell.declare(), '--data', data, '--host', '127.0.0.1')
    refused = shell.run('serve', *protect(shell, plain), '--data', data, '--listen', '127.0.0.1:0',
                        '--admin', '127.0.0.1:0')
    run.end()
    assert shell.run('stop', '--data', data).returncode == 0
    assert refused.returncode == 1 and f'`counterfoil stop --data {data}`' in refused.stderr
