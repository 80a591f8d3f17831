"""The console lists agent runs and filters operations by them."""
import sys

import pytest

from harness.mcp import SERVER, Host, operation, outcome
from harness.run import Shell
from harness.upstream import answer, drop
from harness.waiting import eventually


@pytest.mark.slow
def test_run_leads_to_its_operations(page, gate, tmp_path):
    host = Host(tmp_path)
    try:
        for name in ('planner', '<b>worker</b>'):
            client = host.connect('--name', 'mail', '--data', gate.data)
            client.request('initialize', protocolVersion='2025-11-25', clientInfo={'name': name})
            assert outcome(client.call('plan' if name == 'planner' else 'work')) == 'created'
    finally:
        host.stop()
    page.use_link()
    page.open('runs')
    page.wait_text('<b>worker</b>')
    page.driver.execute_script("document.querySelector('main tbody a').click()")
    page.wait_text('/mail/work')
    assert '/mail/plan' not in page.text


def test_held_call_is_shown_with_its_reason(page, gate, tmp_path, request):
    host = Host(tmp_path)
    request.addfinalizer(host.stop)
    client = host.connect('--name', 'mail', '--data', gate.data)
    first, second = client.call('create_issue'), client.call('create_issue')
    assert outcome(second) == 'possible-repeat'
    eventually(lambda: 'repeat rule' in host.run('op', 'show', operation(first)['id'], '--data', gate.data).stdout)
    page.use_link()
    page.open(f'operations/{operation(first)["id"]}')
    page.wait_text('held by the repeat rule: delivered')


@pytest.mark.slow
def test_command_under_run_is_listed_with_its_writes(page, gate, upstream, tmp_path):
    shell = Shell(tmp_path)
    ran = shell.under(('--data', gate.data, '--host', '127.0.0.1'), ('curl', '-sSfd', 'a', upstream.url + '/notes'))
    assert ran.returncode == 0, ran.stderr
    page.use_link()
    page.open('runs')
    page.wait_text('curl')
    assert '127.0.0.1' in page.text_of('main tbody')
    page.shot('runs')
    page.driver.execute_script("document.querySelector('main tbody a').click()")
    page.wait_text('/notes')


@pytest.mark.slow
def test_page_of_a_run_shows_its_report(page, gate, upstream, tmp_path):
    """The same lines as in the terminal, with a link to each operation."""
    upstream.plan('/charges', drop())
    urls = [upstream.url + path for path in ('/charges', '/<b>notes', '/<b>notes')]
    ran = Shell(tmp_path).under(('--data', gate.data, '--host', '127.0.0.1'), ('curl', '-sd', 'a', *urls))
    page.use_link()
    page.open('runs')
    page.wait_text('needs attention')
    page.driver.execute_script("document.querySelector('main tbody a').click()")
    page.wait_text('Needs attention in this run')
    shown = page.text_of('.run-report')
    assert "--guard 'POST /%3Cb%3Enotes'" in shown and "--guard 'POST /%3Cb%3Enotes'" in ran.stderr
    assert f'POST 127.0.0.1:{upstream.port}/charges' in shown and 'may have happened' in shown
    page.shot('run-report')
    page.driver.execute_script("document.querySelector('.run-report tbody a').click()")
    page.wait_text('The outcome of this write is unknown')


@pytest.mark.slow
def test_task_leads_to_its_operations_and_replays(page, gate, upstream, tmp_path):
    shell = Shell(tmp_path)
    for _ in range(2):
        ran = shell.under(('--data', gate.data, '--host', '127.0.0.1', '--task', '<b>issue #49'),
                          ('curl', '-sSfd', 'a', upstream.url + '/notes'))
    assert '1 replayed' in ran.stderr
    page.use_link()
    page.open('runs')
    page.wait_text('task <b>issue #49')
    assert 'needs attention' not in page.text
    page.driver.execute_script("document.querySelector('main tbody a').click()")
    page.wait_text('replayed from run_')
    page.wait_text('task <b>issue #49')
    page.shot('task-replays')
    page.driver.execute_script("document.querySelector('a[href*=\"task=\"]').click()")
    page.wait_text('/notes')


@pytest.mark.slow
def test_tool_call_is_shown_with_its_http_writes(page, gate, upstream, tmp_path):
    upstream.plan('/labels', answer(422, works=False))
    host, server = Host(tmp_path), SERVER.parents[1] / 'mcp' / 'http_server.py'
    try:
        client = host.attach('--data', gate.data, '--host', '127.0.0.1', '--wrap', '--', sys.executable, server, 'log')
        call = client.call('create_issue', steps=[{'url': upstream.url + path} for path in ('/issues', '/labels')])
    finally:
        host.stop()
    page.use_link()
    page.open('operations')
    page.wait_text('Tool error')
    page.shot('http-writes')
    page.open('operations/' + operation(call)['id'])
    page.wait_text('HTTP writes')
    assert all(part in page.text for part in ('The tool returned an error', 'POST /issues', 'POST /labels'))
