"""The cases of ../test_agent_runs.py with version 1's guesses and options."""
import sys

import pytest

from harness.mcp import SERVER, Host, operation, outcome
from harness.rules import MEDIA, resolve
from harness.run import Shell
from harness.upstream import answer, drop
from harness.waiting import eventually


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
    assert 'Refused as a possible repeat' in page.text
    assert not any(word in page.text.lower() for word in ('blocked', 'rejected', 'stopped'))
    page.press('Allow once')
    page.wait_text('Nothing was sent yet')
    assert outcome(client.call('create_issue')) == 'created'
    page.wait_text('Executed twice')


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
    assert page.text_of('.run-report td:nth-child(3) code').endswith(f' --data {gate.data}')
    page.shot('run-report')
    page.driver.execute_script("document.querySelector('.run-report tbody a').click()")
    page.wait_text('The outcome of this write is unknown')
    resolve(gate, page.text_of('h1'), 'happened')
    page.driver.back()
    page.wait_text('Needs attention in this run')
    assert 'unknown' not in page.text_of('.run-report') and page.text_of('td[data-label="State now"]') == 'Completed'
    page.click(lambda: page.wait_for('.duplicate a'), 'the mark of a duplicate')
    page.wait_text('The upstream also executed an identical request')
    page.shot('executed-twice')


def test_refreshed_token_is_held_allowed_and_marked(page, gate, upstream, tmp_path):
    shell = Shell(tmp_path)

    def job(token, path='/notes'):
        shell.under(('--data', gate.data, '--host', '127.0.0.1', '--idempotent', 'POST /sync'),
                    ('curl', '-sd', 'n=1', '--oauth2-bearer', token, upstream.url + path))
        return gate.operator('/api/operations').json()['operations'][0]['id']

    upstream.plan('/notes', drop())
    lost = job('old')
    job('new')
    page.use_link()
    page.open('runs')
    page.wait_text('1 write, 1 held')
    page.click(lambda: page.wait_for('main tbody a'), 'the newest run')
    page.press('Allow once')
    page.wait_text('Nothing was sent yet')
    job('new')
    resolve(gate, lost, 'happened')
    page.open('operations?search=' + lost)
    page.wait_text('The same request was executed twice with different credentials.')
    page.wait_text('Other operations with this request')
    job('new', '/sync')
    page.open('operations?search=' + job('new', '/sync'))
    page.wait_text('Other operations with this request')
    assert 'twice' not in page.text and upstream.effects('/notes') == upstream.effects('/sync') == 2


def test_held_write_is_read_and_allowed_on_the_page_of_its_run(page, gate, upstream, tmp_path):
    shell, agent = Shell(tmp_path), {'COUNTERFOIL_KEY': gate.key('acme', 'agent')['key']}

    def job(title):
        shell.under(('--data', gate.data, '--host', '127.0.0.1', '--task', 'issue-49'),
                    ('curl', '-s', '--json', f'{{"title": "{title}", "password": "hunter2"}}', upstream.url + '/notes'),
                    env=agent)

    upstream.plan('/notes', answer(201, MEDIA, b'{"id": "tkt_1", "title": "Fix the login page"}'))
    job('Fix the login page')
    job('Repair the <b>login page')
    page.use_link()
    page.wait(lambda: 'Rejected 0 Failed 0 Held 1' in ' '.join(page.text.split()), 'the count on the overview')
    page.open('runs')
    page.wait_text('1 write, 1 held')
    page.click(lambda: page.wait_for('main tbody a'), 'the newest run')
    page.wait_text('Fix the login page')
    assert 'Repair the <b>login page' in page.text_of('.held-write') and 'hunter2' not in page.text
    page.shot('held-write')
    page.look(360, 1600, 'dark')
    page.shot('held-write-narrow-dark')
    assert not page.is_wider_than_screen()
    page.write('input[name=why]', 'another bug')
    page.press('Allow once')
    page.wait_text('Nothing was sent yet')
    assert 'needs attention' not in page.text and 'Allow once' not in page.buttons() and upstream.effects('/notes') == 1
    job('Repair the <b>login page')
    page.wait_text('A request has used the permission')
    entry, = eventually(lambda: gate.operator('/api/audit?event=repeat_permitted').json()['entries'])
    assert 'another bug' in entry.values() and upstream.effects('/notes') == 2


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


@pytest.mark.slow
def test_page_of_a_run_shows_what_was_not_protected(page, gate, upstream, tmp_path):
    """An unnamed repeat, a rejected write and a pattern that matched nothing."""
    urls = [upstream.url + path for path in ('/notes', '/notes', '/pay')]
    options = ('--data', gate.data, '--host', '127.0.0.1', '--only', 'POST /pay by invoice', '--only', 'POST /typo')
    Shell(tmp_path).under(options, ('curl', '-sd', 'a', *urls))
    page.use_link()
    page.open('runs')
    page.wait_text('needs attention')
    page.driver.execute_script("document.querySelector('main tbody a').click()")
    page.wait_text('matched nothing')
    for text in ("--only 'POST /notes'", "--only 'POST /typo'", 'needs the field invoice'):
        assert text in page.text_of('.run-report')
