"""What a run and its errors tell the user, with each printed command pasted into a shell."""
import json
import re
import subprocess

import pytest

from harness.mcp import outcome
from harness.postgres import ON_POSTGRES
from harness.upstream import drop
from harness.waiting import WAIT_SECONDS, eventually

from .test_writes import WRITE

LOOPBACK = ('--host', '127.0.0.1')
GUARDED = (*LOOPBACK, '--guard', 'POST /x')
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


@pytest.mark.parametrize('named_by, source', [('option', 'report'), ('variable', 'report'), ('config', 'message'),
                                              ('option', 'detail'), ('option', 'show'), ('option', 'api')])
def test_held_write_is_allowed_after_the_gateway_has_exited(shell, plain, named_by, source):
    shell.data = shell.home / AWKWARD
    options = {'option': ('--data', AWKWARD), 'config': shell.configure(), 'variable': ()}[named_by]
    env = {'COUNTERFOIL_DATA': AWKWARD} if named_by == 'variable' else {}
    run = shell.open(*options, *GUARDED, env=env)
    *_, error = [post(run, plain) for _ in range(3)]
    run.end()
    [line] = run.report
    assert '/x: held, because it may repeat a write (2 times)' in line and plain.effects() == 1
    [item] = eventually(lambda: shell.ask('op', 'runs', '--data', shell.data)['runs'][0]['attention'])['items']
    shell.stop_gateway()
    texts = {**error, 'report': line, 'api': item['next']}
    paste(shell, texts.get(source) or paste(shell, line.replace('op repeat', 'op show')))
    run = shell.open(*options, *GUARDED, env=env)
    assert [run.curl(*WRITE, plain.url + '/x')[0] for _ in range(2)] == [201, 409] and plain.effects() == 2


@pytest.mark.skipif(not ON_POSTGRES, reason='a task needs an API key only on PostgreSQL')
def test_key_for_a_task_is_created_with_the_printed_command(shell, plain):
    shell.data = shell.home / AWKWARD
    options = (*shell.configure(), '--task', 'job', *LOOPBACK)
    key = paste(shell, shell.run('run', *options, '--', 'true').stderr).strip()
    first, second = (post(shell.open(*options, env={'COUNTERFOIL_KEY': key}), plain) for _ in range(2))
    assert first == second and plain.effects() == 1


def test_allowed_write_is_no_longer_reported_as_held(file_shell, plain):
    run = file_shell.open(*GUARDED)
    post(run, plain)
    paste(file_shell, post(run, plain)['message'])
    post(run, plain)
    run.end()
    [line] = run.report
    assert 'as op repeat allowed' in line and plain.effects() == 2


def test_held_tool_call_is_allowed_by_the_reported_command(file_shell, connect):
    client = connect('--guard', 'tool:*')
    assert [outcome(client.call()) for _ in range(2)] == ['created', 'possible-repeat']
    client.run.end()
    paste(file_shell, client.run.report[0])
    assert outcome(connect('--guard', 'tool:*').call()) == 'created'


def test_error_explains_once_and_quotes_once(file_shell, plain):
    run = file_shell.open(*GUARDED)
    first, error = post(run, plain), post(run, plain)
    assert json.loads(error['earlier_response']['body']) == first
    assert 'op repeat' in error['message'] and error['message'] == error['error']['message']
    for_sdk = post(run, plain, '-A', 'Stripe/v1 NodeBindings/23.4.0')
    for alone in error['message'], error['detail'], for_sdk['message'], for_sdk['detail']:
        assert all(part in alone for part in ('not sent', 'do not send it again', 'op repeat')), alone
    assert plain.effects() == 1
    texts = [json.dumps(error), for_sdk['detail'] + for_sdk['error']['message']]
    texts += [run.curl(*WRITE, '-H', f'Accept: {media}', plain.url + '/x')[1] for media in ('text/plain', 'text/xml')]
    for text in texts:
        assert (text.count('The earlier one was made'), text.count('obj_1')) == (1, 1), text


def test_held_retry_of_a_resolved_write_is_told_its_reference(file_shell, plain):
    run = file_shell.open(*LOOPBACK)
    plain.plan('/x', drop())
    lost = post(run, plain)['operation']['id']
    run.curl('-d', 'later', plain.url + '/other')
    file_shell.ask('op', 'resolve', lost, '--happened', '--reference', 'tkt_2', '--why', 'seen')
    error = post(run, plain)
    assert error['status'] == 409 and plain.effects('/x') == 1
    assert 'tkt_2' in error['detail'] and 'tkt_2' in error['message']


def test_write_held_for_another_credential_is_found_with_the_printed_command(file_shell, plain):
    plain.plan('/x', drop())
    run = file_shell.open(*LOOPBACK)
    first, error = (json.loads(run.curl('-d', 'n=1', '-H', f'Authorization: Bearer {token}', plain.url + '/x')[1])
                    for token in ('old', 'new'))
    lost = first['operation']['id']
    assert lost not in json.dumps(error) and lost in paste(file_shell, error['detail']) and plain.effects() == 1
