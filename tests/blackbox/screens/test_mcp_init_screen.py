"""mcp init and mcp install in a terminal of 80 columns."""
import re
import shutil

import pytest

from harness.gate import BINARY
from harness.screen import on_screen
from mcp.test_install import write
from mcp.test_remote_entries import NODE, NPX, URL
from mcp.user import User

ROWS = 12
PROTECTED = ('Protected: github/create_issue, slack/post_message, linear/write; '
             'with approval: github/merge_pull_request.')


@pytest.fixture
def user(tmp_path):
    user = User(tmp_path)
    write(user.home / 'bin/npx', NPX).chmod(0o755)
    write(user.home / 'bin/node', NODE).chmod(0o755)
    (user.home / 'far').mkdir()
    user.env['PATH'] = f'{user.home}/bin:{user.env["PATH"]}'
    user.add(github=user.server('github', 'create_issue', 'merge_pull_request'),
             slack=user.server('slack', 'post_message'), linear={'url': URL}, wiki={'url': URL})
    user.add('.cursor/mcp.json', notes=user.server('notes'))
    return user


def show(user, *arguments, answers=(), program=None):
    shown = on_screen([program or BINARY.resolve(), 'mcp', *arguments], answers, cwd=user.project, env=user.env)
    print(shown)
    assert shown.status == 0
    # Only a path or a command may be wider than the screen.
    assert all(str(user.home) in line or 'mcp-remote@' in line for line in shown.lines if len(line) > shown.columns)
    return shown


def guide(user, installs, **options):
    return show(user, 'init', answers=[('Which of them', '1'), ('start 4 servers', 'y'), ('Use it?', 'n'),
                                       ('Use it?', 'n'), ('run twice', '4 9 10'), ('your approval', '5'),
                                       ('Install it in', installs)], **options)


def result(shown):
    return shown.rows[next(at for at, row in enumerate(shown.rows) if 'your approval' in row) + 1:]


@pytest.mark.every_case
@pytest.mark.parametrize('installs', ['y', 'n'])
def test_the_result_and_the_installation_fit(user, installs):
    """A program outside a build directory is also copied for the hosts."""
    shown = guide(user, installs, program=shutil.copy(BINARY, user.home / 'download'))
    assert len(result(shown)) <= ROWS and PROTECTED in shown.text
    assert 'Not protected: wiki (remote, not picked); github/write, typed, ' in shown.text
    assert re.search(r' and \d+ more \(only recorded\)', shown.text) and 'a reworded one runs' in shown.text
    assert 'after a result, a rule refuses a repeat once, and then sends it' in shown.text
    assert (shown.lines[-1] == '3 of 5 servers protected.') == (installs == 'y')
    assert (shown.lines[-1] == '  counterfoil mcp install --config counterfoil.yaml') == (installs == 'n')
    assert ('--wrap' in (user.project / '.mcp.json').read_text()) == (installs == 'y')


def test_with_options_the_whole_output_fits(user):
    rules = ('--protect', 'github/create_issue', '--approve', 'github/merge_*', '--protect', 'slack/post_message',
             '--protect', 'linear/write')
    shown = show(user, 'init', '--yes', '--hold', '0s', *rules)
    assert len(shown.rows) <= ROWS and PROTECTED in shown.text and 'needs Node.js' in shown.text
    piped = user.init('--output', 'other.yaml', *rules).stdout
    assert '\nWrote other.yaml:\n  github/create_issue: protected\n' in piped and 'notes: ' in piped
    assert '3 of 5 servers protected' in show(user, 'install', '--yes', '--config', 'counterfoil.yaml').text


def test_a_caveat_appears_once_with_its_tools(user):
    deletes = [{'name': f'delete_{name}', 'annotations': {'idempotentHint': True}}
               for name in ('entities', 'observations', 'relations')]
    user.add(memory=user.server('memory', *deletes, *(f'create_thing_{n}' for n in range(20))))
    rules = ('--approve', 'memory/delete_*', '--protect', 'memory/create_*')
    shown = show(user, 'init', '--yes', *rules)
    assert len(shown.rows) <= ROWS and shown.text.count('idempotent') == 1
    assert 'each of memory/delete_entities, delete_observations, delete_relations says' in shown.text
    assert re.search(r'Protected: memory/create_thing_0, .* and \d+ more; with approval: memory/delete_', shown.text)
    piped = user.init('--output', 'other.yaml', *rules)
    assert piped.stderr.count('idempotent') == 3 and piped.stdout.count(': protected') == 23


def test_other_caveats_are_grouped_too(user):
    user.add(hub=user.server('hub', 'pay', 'pay_later', 'a*', 'b*'), one={'command': 'absent'},
             two={'command': 'absent'})
    shown = show(user, 'init', '--yes', '--protect', 'hub/pay* by memo', '--protect', '*/look')
    for caveat in ('the schema of each of hub/pay, pay_later does not', 'each of hub/look, notes/look says',
                   'hub: no action can name the tool "a*", "b*"', 'one, two: '):
        assert caveat in shown.text


def test_the_picker_has_one_row_for_each_tool(user):
    names = ('toggle-subscriber-updates', 'x' * 62)
    user.add(everything=user.server('everything', *({'name': name, 'description': 'Does ' * 30} for name in
                                                    ('short', *names))))
    shown = show(user, 'init', '--yes', answers=[('run twice', '1'), ('your approval', '')])
    described = [line for line in shown.lines if ' Does ' in line]
    assert len(described) == 2 and len({line.index('Does') for line in described}) == 1
    assert all(f'everything/{name}' in shown.text for name in names)


def test_a_chosen_server_that_stays_unwrapped_is_named(user):
    user.add('.cursor/mcp.json', linear={'url': URL, 'oauth': {'clientId': 'a'}}, notes=user.server('notes'))
    assert 'linear: unchanged (' in ' '.join(result(guide(user, 'n')))
