"""What a remote client is told is true, and following the advice does not repeat a write."""
import re

import pytest

from harness.fleet import HOST
from harness.people import cli
from harness.remote_mcp import RemoteClient, RemoteServer, tool
from harness.upstream import drop
from harness.waiting import eventually

from .test_run import CURL, PAY, join

both_reports = pytest.mark.parametrize('from_store', [False, True])


def report(run, proxy=None, from_store=False):
    if from_store:
        proxy.gate.stop()
        proxy.gate.start()
    text = '\n'.join([run.end(), *run.report])
    assert ('may be missing' in text) == from_store
    return text


def operation_in(text):
    return re.search(r'op_\w{26}', text)[0]


@both_reports
def test_resolved_write_needs_a_response(start, api, shell, tmp_path, from_store):
    proxy = start()
    options = (*join(shell, proxy), '--task', 't')
    api.plan('/pay', drop())
    unknown = shell.under(options, CURL).stderr
    assert 'op resolve --response' in unknown and '--did-not' in unknown
    lost = operation_in(unknown)
    cli(proxy.gate, 'op', 'resolve', lost, '--happened', '--why', 'seen')
    run = shell.open(*options)
    assert run.curl('-d', 'x', PAY)[0] == 409
    advice = f'op resolve {lost} --happened --response FILE --why TEXT'
    assert advice in report(run, proxy, from_store)
    eventually(lambda: advice in cli(proxy.gate, 'op', 'show', lost).stdout)
    (tmp_path / 'result').write_text('{"id": 7}')
    cli(proxy.gate, *advice.replace('FILE', str(tmp_path / 'result')).split())
    assert shell.under(options, CURL).stdout == '{"id": 7}' and api.effects() == 1
    assert advice not in cli(proxy.gate, 'op', 'show', lost).stdout


@both_reports
@pytest.mark.parametrize('key', [{}, {'task': 't'}], ids=['no task', 'task'])
def test_hold_promises_the_result_only_to_a_task(start, api, shell, key, from_store):
    proxy = start()
    options = join(shell, proxy, **key)
    run = shell.open(*options)
    _, (status, body) = (run.curl('-d', 'x', PAY) for _ in range(2))
    assert status == 409 and 'was sent, but may not have arrived' in body
    assert ('next attempt' in body) == ('next attempt' in report(run, proxy, from_store)) == bool(key)
    if key:
        assert 'obj_1' in shell.under(options, CURL).stdout
    assert api.effects() == 1


@pytest.mark.parametrize('undeclared', ['deny', 'protect'])
def test_tool_advice_names_no_local_option(start, shell, request, undeclared):
    server = RemoteServer()
    request.addfinalizer(server.stop)
    server.pages = [[tool('frob')]]
    proxy = start(undeclared=undeclared, actions={'create': {'tool': 'tracker/create_issue'}},
                  default={'url': server.url + '/mcp', 'hosts': [server.host]},
                  mcp_servers={'tracker': {'upstream': 'default'}})
    client = RemoteClient(shell.open(*join(shell, proxy)), server).connect()
    server.on('tools/call', drop())
    _, text = (str(client.call('frob')) for _ in range(2))
    assert ('`read:`' if undeclared == 'deny' else 'is held') in text and '--idempotent' not in text


def test_listed_edit_is_no_duplicate_unless_excepted(start, api, shell):
    edits = ['POST /paid', 'POST /ticket unless comment']
    run = shell.open(*join(shell, start(default={'edits': edits}), task='t'))
    for path in ('paid', 'ticket') * 2:
        run.curl('--json', '{"comment": 1}', f'https://{HOST}/{path}')
    text = report(run)
    assert '/ticket: possible duplicate' in text and '/paid' not in text and api.effects() == 4


def test_variant_names_ignore_headers(start, api, shell):
    run = shell.open(*join(shell, start()))
    for value in 'ab':
        run.curl('-d', 'x', '-H', f'X-Pod: {value}', PAY)
    assert 'tokens.ignore_headers' in report(run) and api.effects() == 2
