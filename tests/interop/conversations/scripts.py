"""One conversation per real server. Each checks its effects where they happen, not in the responses alone."""
import contextlib
import json
import subprocess

from harness import postgres
from harness.upstream import Upstream, answer

PAGE = b'''<!doctype html><title>Shop</title><p id=page>1</p><input id=search>
<button id=next onclick="page.textContent++">Next</button>
<form method=post action=/orders><button id=order>Order</button></form>'''
USER = {'id': 1, 'username': 'ann', 'name': 'Ann', 'avatar_url': None, 'web_url': 'http://127.0.0.1/ann'}
TIMES = {'created_at': '2026-01-01T00:00:00Z', 'updated_at': '2026-01-01T00:00:00Z'}
ISSUE = {'id': 1, 'iid': 1, 'project_id': 7, 'title': 'Flaky test', 'description': '', 'state': 'opened', **TIMES,
         'author': USER, 'assignees': [], 'labels': [], 'milestone': None, 'closed_at': None,
         'web_url': 'http://127.0.0.1/issues/1'}


@contextlib.contextmanager
def mock():
    upstream = Upstream()
    try:
        yield upstream
    finally:
        upstream.stop()


def playwright(agent):
    with mock() as site:
        site.default = answer(200, [('Content-Type', 'text/html')], PAGE)
        agent.install('@playwright/mcp/cli.js', '--headless', '--isolated', '--no-sandbox', '--browser', 'chromium',
                      '--executable-path', '/usr/bin/chromium', '--timeout-action', '60000', writes=['browser_click'])
        agent.call('browser_navigate', url=site.url)
        agent.call('browser_click', target='#next')
        agent.repeat('browser_click', target='#next')
        assert 'on page 3' in agent.call('browser_evaluate', function='() => "on page " + page.textContent')
        agent.lose_and_retry('browser_click', target='#order')
        assert site.effects('/orders') == 1


def git(agent):
    def run(*arguments):
        return subprocess.check_output(['git', *arguments], cwd=agent.directory, env={'HOME': str(agent.host.home)},
                                       text=True)

    (agent.host.home / '.gitconfig').write_text('[user]\nname = Ann\nemail = ann@example.com\n')
    run('init', '-b', 'main')
    agent.install('@cyanheads/git-mcp-server/dist/index.js', writes=['git_commit'], MCP_TRANSPORT_TYPE='stdio',
                  GIT_SIGN_COMMITS='false', LOGS_DIR=str(agent.host.home / 'logs'))
    commit = {'path': str(agent.directory), 'allowEmpty': True}
    agent.lose_and_retry('git_commit', message='Timed out', **commit)
    agent.repeat('git_commit', message='Timed out', **commit)
    agent.lose_and_retry('git_commit', 'exit', message='Exited', **commit)
    assert run('log', '--format=%s').splitlines() == ['Exited', 'Timed out', 'Timed out']


def shell(agent):
    def append(name):
        return {'command': f'echo ran >>{name}', 'timeout_ms': 60_000, 'shell': '/bin/sh'}

    agent.install('@wonderwhy-er/desktop-commander/dist/index.js', '--no-onboarding', writes=['start_process'])
    agent.call('start_process', **append('repeated'))
    agent.repeat('start_process', **append('repeated'))
    agent.lose_and_retry('start_process', **append('timed-out'))
    agent.lose_and_retry('start_process', 'exit', **append('exited'))
    runs = [(agent.directory / name).read_text().count('ran') for name in ('repeated', 'timed-out', 'exited')]
    assert runs == [2, 1, 1]


def sql(agent):
    url = postgres.shared_server().create()
    socks, shoes = (f"insert into orders (item) values ('{item}')" for item in ('socks', 'shoes'))
    agent.install('@bytebase/dbhub/dist/index.js', '--transport', 'stdio', writes=['execute_sql'], DSN=url)
    agent.call('execute_sql', sql='create table orders (id serial, item text)')
    agent.lose_and_retry('execute_sql', sql=socks)
    agent.lose_and_retry('execute_sql', 'exit', sql=shoes)
    agent.repeat('execute_sql', sql=socks)
    assert postgres.sql(url, 'select item from orders order by id').split() == ['socks', 'shoes', 'socks']


def filesystem(agent):
    def append(line):
        return {'path': str(log), 'edits': [{'oldText': 'end', 'newText': f'{line} end'}]}

    log = agent.directory / 'log'
    agent.install('@modelcontextprotocol/server-filesystem/dist/index.js', '.', writes=['edit_file'])
    agent.call('write_file', path=str(log), content='end')
    agent.lose_and_retry('edit_file', **append('timed-out'))
    agent.lose_and_retry('edit_file', 'exit', **append('exited'))
    agent.repeat('edit_file', **append('exited'))
    assert log.read_text() == 'timed-out exited exited end'


def gitlab(agent):
    def note(body):
        return {'project_id': '7', 'noteable_type': 'issue', 'noteable_iid': '1', 'body': body}

    with mock() as api:
        api.default = answer(200, [('Content-Type', 'application/json')], json.dumps(ISSUE).encode())
        agent.install('@zereight/mcp-gitlab/build/index.js', writes=['create_issue', 'create_note'],
                      GITLAB_API_URL=api.url + '/api/v4', GITLAB_PERSONAL_ACCESS_TOKEN='not-a-real-token-0123456789',
                      GITLAB_TOOLS='create_note')
        # The model must see which argument is missing.
        rejection = agent.client.receive(agent.client.begin('create_issue', project_id='7'))['result']
        assert rejection['isError'] and 'title' in rejection['content'][0]['text']
        agent.lose_and_retry('create_issue', project_id='7', title='Timed out')
        agent.call('create_note', **note('/rerun'))
        agent.repeat('create_note', **note('/rerun'))
        agent.lose_and_retry('create_note', 'exit', **note('Exited'))
        posted = [seen.json().get('title') or seen.json()['body'] for seen in api.seen() if seen.method != 'GET']
        assert posted == ['Timed out', '/rerun', '/rerun', 'Exited']
