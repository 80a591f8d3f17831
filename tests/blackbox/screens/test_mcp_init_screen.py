"""mcp init and mcp install in a terminal of 80 columns."""
import json
import shutil

import pytest

from harness.gate import BINARY
from harness.screen import on_screen
from mcp.test_install import write
from mcp.test_remote_entries import NPX, URL
from mcp.user import User

ROWS = 12
PROTECTED = ('Protected: github/create_issue, github/merge_pull_request (with approval), slack/post_message, '
             'linear/write')


@pytest.fixture
def user(tmp_path):
    user = User(tmp_path)
    write(user.home / 'bin/npx', NPX).chmod(0o755)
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
    return show(user, 'init', answers=[('Which of them', '1'), ('start 4 servers', 'y'), ('run twice', '5 11 12'),
                                       ('your approval', '6'), ('Install it in', installs)], **options)


def result(shown):
    return shown.rows[next(at for at, row in enumerate(shown.rows) if 'your approval' in row) + 1:]


@pytest.mark.every_case
@pytest.mark.parametrize('installs', ['y', 'n'])
def test_the_result_and_the_installation_fit(user, installs):
    """A program outside a build directory is also copied for the hosts."""
    shown = guide(user, installs, program=shutil.copy(BINARY, user.home / 'download'))
    assert len(result(shown)) <= ROWS and PROTECTED in shown.text
    assert ('Not protected: wiki (remote, not picked), and the other tools of github, slack, linear, notes, '
            'which are only recorded.') in shown.text and 'a reworded one runs' in shown.text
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


def test_a_chosen_server_that_stays_unwrapped_is_named(user):
    user.add('.cursor/mcp.json', linear={'url': URL, 'oauth': {'clientId': 'a'}}, notes=user.server('notes'))
    assert 'linear: unchanged (' in ' '.join(result(guide(user, 'n')))


def test_an_entry_to_paste_stays_whole(user):
    user.add(wiki={'url': URL, 'headers': {'X-Key': 'a'}})
    [entry] = [line for line in show(user, 'install', '--dry-run').lines if '"npx"' in line]
    assert URL in json.loads(entry)['args']
