"""A drill's report in a terminal of 80 by 24. A pipe still gets a line for each case."""
import re

import pytest
import yaml

from harness.drilled import User, command_of
from harness.gate import BINARY
from harness.screen import COLUMNS, ROWS, on_screen

WRITES = ('issues', 'issue_comments', 'releases', 'milestones')
ROUTE = '/api/v1/repos/development/web-shop/{}'
# Its output must not reach the screen.
AGENT = ''.join(f'''post {ROUTE.format(name)} '{{"title": "a"}}'; echo made {name} >&2\n''' for name in WRITES)


@pytest.fixture
def user(tmp_path):
    with User(tmp_path) as user:
        yield user


def declare(user, has_probes):
    def action(path):
        probe = {'get': path + '?title={title}', 'found': {'status': 200, 'at': '/data/0', 'as': 201,
                                                           'body': {'id': 1, 'data': {'made': True}}},
                 'absent': {'status': 200, 'empty': '/data'}}
        return {'route': f'POST {path}', 'unique': {'by': ['title']},
                **({'probe': probe, 'finish': '10m'} if has_probes else {})}
    user.configure(version=2, accounts={}, actions={name: action(ROUTE.format(name)) for name in WRITES})


def drill(user, *options):
    shown = on_screen([BINARY.resolve(), 'drill', *options], cwd=user.home, env=user.variables, seconds=300)
    print(shown)
    assert all(len(line) < COLUMNS for line in re.findall(r'\r\x1b\[K([^\r\n]*)(?=\r\x1b\[K)', shown.raw))
    return shown


def drill_agent(user, *options):
    return drill(user, '--config', user.file, '--reset', user.reset, *options, '--', *command_of(AGENT))


def fits(shown):
    return len(shown.rows) <= ROWS and shown.rows == shown.lines


@pytest.mark.slow
def test_four_writes_pass_every_case(user):
    declare(user, has_probes=True)
    shown = drill_agent(user)
    assert shown.status == 0 and fits(shown) and 'case 21 of 21' in shown.raw and 'case 21' not in shown.text
    assert all(f'ok POST {ROUTE.format(name)} 5 passed' in shown.text for name in WRITES)
    assert shown.text.count('a real run waits 2m') == 1


def test_held_writes_share_one_footnote(user):
    declare(user, has_probes=False)
    shown = drill_agent(user, '--case', 'error-after')
    assert shown.status == 0 and fits(shown) and 'case 4 of 4' in shown.raw and 'made' not in shown.text
    assert all(f'ok POST {ROUTE.format(name)} 1 passed [1]' in shown.text for name in WRITES)
    assert shown.text.count('held: the retry waits for an operator') == 1 and 'docs/guide/drill.md' in shown.text


def test_a_failure_has_every_word_that_a_pipe_gets(user):
    declare(user, has_probes=False)
    report = user.home / 'table'
    shown = drill_agent(user, '--strict', '--case', 'error-after', '--case', 'restart', '--case', 'issues',
                        '--report', 'table', '--report', f'table={report}')
    heading, failed, passed, *rest, totals = report.read_text().splitlines()
    assert shown.status == 1 and shown.rows == shown.lines and passed.startswith('  ok    restart   ')
    assert ' '.join(' '.join([heading, failed, *rest]).split()) in shown.text and 'restart' not in shown.text
    assert shown.lines[-2:] == [f'FAIL  POST {ROUTE.format("issues")}  1 passed, 1 failed', totals]


def test_an_api_says_what_was_not_tested(user):
    (user.home / 'api.yaml').write_text(yaml.safe_dump({
        'name': 'open a ticket \u202e' + 'with a long name ' * 4, 'target': user.api.url,
        'key': {'header': 'Dedup-Key'},
        'write': {'path': '/tickets', 'body': {'title': '{marker}'}}, 'id': '/id', 'settle': '200ms',
        'effects': {'get': '/tickets?title={marker}', 'count': '/data'}}))
    shown = drill(user, 'api.yaml', '--case', 'replay', '--case', 'server-killed')
    assert shown.status == 0 and fits(shown) and '\u202e' not in shown.raw
    assert '1 passed, 1 n/a [1] [1] server-killed: ' in shown.text
