"""One conversation per real server. Each checks its effects where they happen, not in the responses alone.

They were written to contain repeats, so the share that is held is not a rate for real agents.
"""
import json
import subprocess

from harness import postgres
from harness.upstream import answer

from ..scripts import ISSUE, PAGE, mock


def playwright(agent):
    with mock() as site:
        site.default = answer(200, [('Content-Type', 'text/html')], PAGE)
        agent.install('@playwright/mcp/cli.js', '--headless', '--isolated', '--no-sandbox', '--browser', 'chromium',
                      '--executable-path', '/usr/bin/chromium', '--timeout-action', '60000')
        page = {'function': '() => "on page " + page.textContent + " " + search.value'}
        agent.call('browser_navigate', url=site.url)
        agent.call('browser_click', target='#next')
        assert 'on page 2' in agent.call('browser_evaluate', **page)
        agent.repeat('browser_click', target='#next')
        agent.repeat('browser_click', target='#next')
        assert 'on page 4' in agent.repeat('browser_evaluate', **page)
        agent.repeat('browser_navigate', url=site.url)
        agent.call('browser_type', target='#search', text='socks')
        agent.call('browser_press_key', key='Backspace')
        agent.repeat('browser_press_key', key='Backspace')
        assert '"on page 1 soc"' in agent.repeat('browser_evaluate', **page)

        agent.lose_and_retry('browser_click', target='#order')
        assert site.effects('/orders') == 1


def git(agent):
    def run(*arguments):
        return subprocess.run(['git', *arguments], cwd=agent.directory, env={'HOME': str(agent.host.home)},
                              check=True, capture_output=True, text=True).stdout.strip()

    def edit(text):
        (agent.directory / 'notes.txt').write_text(text)

    (agent.host.home / '.gitconfig').write_text('[user]\nname = Ann\nemail = ann@example.com\n')
    run('init', '-b', 'main')
    run('init', '--bare', '../remote.git')
    run('remote', 'add', 'origin', '../remote.git')
    hook = agent.directory / '.git' / 'hooks' / 'pre-commit'
    hook.parent.mkdir(exist_ok=True)
    hook.write_text('#!/bin/sh\n! grep -q typo notes.txt\n')
    hook.chmod(0o755)
    agent.install('@cyanheads/git-mcp-server/dist/index.js', MCP_TRANSPORT_TYPE='stdio', GIT_SIGN_COMMITS='false',
                  LOGS_DIR=str(agent.host.home / 'logs'))
    here, push = {'path': str(agent.directory)}, {'remote': 'origin', 'branch': 'main'}
    agent.call('git_set_working_dir', **here)
    edit('typo')
    agent.call('git_add', paths=['notes.txt'])
    assert agent.client.call('git_commit', message='Add notes')['isError']
    edit('fixed')
    agent.repeat('git_add', paths=['notes.txt'])
    agent.repeat('git_commit', message='Add notes')

    # The first push's result is lost. The second must not be answered with it.
    agent.lose('git_push', 'timeout', **push)
    edit('longer')
    agent.repeat('git_add', paths=['notes.txt'])
    agent.lose_and_retry('git_commit', message='Extend notes', allowEmpty=True)
    agent.repeat('git_push', **push)
    assert run('--git-dir=../remote.git', 'log', '--format=%s', 'main').splitlines() == ['Extend notes', 'Add notes']

    agent.call('git_checkout', target='topic', createBranch=True)
    agent.call('git_checkout', target='main')
    agent.call('git_checkout', target='topic')
    agent.repeat('git_checkout', target='main')
    assert run('branch', '--show-current') == 'main'

    edit('released')
    agent.start_twice(('git_add', {**here, 'all': True}), ('git_commit', {**here, 'message': 'Release'}),
                      ('git_push', {**here, **push}))
    assert run('--git-dir=../remote.git', 'log', '--format=%s', 'main').count('Release') == 1
    agent.repeat('git_set_working_dir', **here)
    assert 'main' in agent.call('git_status')


def shell(agent):
    def process(command, timeout_ms=60_000):
        return {'command': command, 'timeout_ms': timeout_ms, 'shell': '/bin/sh'}

    def runs(name):
        return len((agent.directory / name).read_text().splitlines())

    source = agent.directory / 'answer'
    source.write_text('41')
    # The server can lose the output of a command that exits at once, so this one waits at a prompt.
    (agent.directory / 'test.sh').write_text('grep -q 42 answer && echo "PASS >" || echo "FAIL >"; read -r _')
    agent.install('@wonderwhy-er/desktop-commander/dist/index.js', '--no-onboarding')
    test, fix = process('sh test.sh'), {'file_path': str(source), 'old_string': '41', 'new_string': '42'}
    assert 'FAIL' in agent.call('start_process', **test)
    agent.call('edit_block', **fix)
    assert 'PASS' in agent.repeat('start_process', **test)
    source.write_text('41')  # with the host's own editor, which the gateway does not see
    assert 'FAIL' in agent.repeat('start_process', **test)
    agent.repeat('edit_block', **fix)
    assert 'PASS' in agent.repeat('start_process', **test)

    slow = process('sleep 5.1; echo ran >>slow')
    agent.call('start_process', **slow)
    agent.repeat('start_process', **slow)

    agent.lose_and_retry('start_process', **process('echo ran >>timed-out'))
    agent.lose('start_process', 'timeout', **process('echo ran >>adjusted'))
    assert agent.retry('start_process', **process('echo ran >>adjusted', 120_000)) == 'possible-repeat'
    agent.lose_and_retry('start_process', 'exit', **process('echo ran >>exited'))
    assert [runs(name) for name in ('slow', 'timed-out', 'adjusted', 'exited')] == [2, 1, 1, 1]


def sql(agent):
    def rows():
        return postgres.sql(url, 'select item from orders order by id').split()

    url = postgres.shared_server().create()
    server = ('@bytebase/dbhub/dist/index.js', '--transport', 'stdio')
    agent.install(*server, DSN=url)
    count = {'sql': "select 'orders: ' || count(*) as n from orders"}
    hide, show = ({'sql': f'update orders set is_shown = {value}'} for value in ('false', 'true'))
    agent.call('execute_sql', sql='create table orders (id serial, item text, is_shown boolean)')
    assert 'orders: 0' in agent.call('execute_sql', **count)
    agent.lose_and_retry('execute_sql', sql="insert into orders (item) values ('socks')")
    assert 'orders: 1' in agent.repeat('execute_sql', **count)
    agent.call('execute_sql', **hide)
    agent.call('execute_sql', **show)
    agent.repeat('execute_sql', **hide)
    assert postgres.sql(url, 'select is_shown from orders') == 'f'
    agent.lose_and_retry('execute_sql', 'exit', sql="insert into orders (item) values ('shoes')")
    assert 'orders: 2' in agent.repeat('execute_sql', **count)

    # The tool's name does not show that a statement creates something. That takes --guard.
    agent.install(*server, options=('--guard', 'execute_sql'), DSN=url)
    agent.start_twice(('execute_sql', {'sql': "insert into orders (item) values ('hat')"}))
    assert rows() == ['socks', 'shoes', 'hat']


def filesystem(agent):
    def append(line):
        return {'path': str(log), 'edits': [{'oldText': 'end', 'newText': f'{line} end'}]}

    def switch(old, new):
        return {'path': str(mode), 'edits': [{'oldText': old, 'newText': new}]}

    log, mode, moved = (agent.directory / name for name in ('log', 'mode', 'moved'))
    agent.install('@modelcontextprotocol/server-filesystem/dist/index.js', '.')
    agent.call('write_file', path=str(mode), content='debug')
    agent.call('edit_file', **switch('debug', 'release'))
    agent.call('edit_file', **switch('release', 'debug'))
    agent.repeat('edit_file', **switch('debug', 'release'))
    assert mode.read_text() == 'release'
    agent.call('move_file', source=str(mode), destination=str(moved))
    agent.repeat('write_file', path=str(mode), content='debug')
    assert mode.read_text() == 'debug'

    agent.call('write_file', path=str(log), content='end')
    agent.lose_and_retry('edit_file', **append('timed-out'))
    agent.lose_and_retry('edit_file', 'exit', **append('exited'))
    agent.start_twice(('edit_file', append('first')), ('edit_file', append('second')))
    assert log.read_text() == 'timed-out exited first second end'


def gitlab(agent):
    def posted(path, field):
        return [seen.json()[field] for seen in api.seen('/api/v4/projects/7' + path) if seen.method != 'GET']

    def state(event):
        return {'project_id': '7', 'issue_iid': '1', 'state_event': event}

    def note(body):
        return {'project_id': '7', 'noteable_type': 'issue', 'noteable_iid': '1', 'body': body}

    with mock() as api:
        api.default = answer(200, [('Content-Type', 'application/json')], json.dumps(ISSUE).encode())
        agent.install('@zereight/mcp-gitlab/build/index.js', GITLAB_API_URL=api.url + '/api/v4',
                      GITLAB_PERSONAL_ACCESS_TOKEN='not-a-real-token-0123456789')
        # The server reports a missing argument as a JSON-RPC error, which the model must see.
        assert 'title' in agent.client.receive(agent.client.begin('create_issue', project_id='7'))['error']['message']
        agent.lose_and_retry('create_issue', project_id='7', title='Timed out')
        agent.lose('create_issue', 'timeout', project_id='7', title='Adjusted')
        assert agent.retry('create_issue', project_id='7', title='Adjusted', labels=[]) == 'possible-repeat'
        agent.call('update_issue', **state('close'))
        agent.call('update_issue', **state('reopen'))
        agent.repeat('update_issue', **state('close'))
        agent.call('create_note', **note('/rerun'))
        agent.repeat('create_note', **note('/rerun'))
        agent.lose_and_retry('create_note', 'exit', **note('Exited'))
        agent.start_twice(('create_issue', {'project_id': '7', 'title': 'Task'}), ('create_note', note('Done')))
        assert posted('/issues', 'title') == ['Timed out', 'Adjusted', 'Task']
        assert posted('/issues/1', 'state_event') == ['close', 'reopen', 'close']
        assert posted('/issues/1/notes', 'body') == ['/rerun', '/rerun', 'Exited', 'Done']
