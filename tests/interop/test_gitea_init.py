"""A file from `init` makes each comment on a real Gitea once, without its profile, a retry or an operator.

A relay between the gateway and Gitea injects the faults. Gitea lists comments oldest first, and the issue has none
before `init`. Effects are counted in Gitea.
"""
import json
import pathlib
import threading
from collections.abc import Iterator

import pytest

from harness.drilled import User, command_of
from harness.upstream import Exchange, Upstream, behaviour
from harness.waiting import WAIT_SECONDS, eventually
from servers import Gitea

ISSUES = '/repos/alice/pumps/issues'
ROUTE = '/api/v1/repos/{owner}/{repo}/issues/{number}/comments'
SET_BY_RELAY = ('connection', 'content-length', 'date', 'transfer-encoding')
# `slow` outlasts the client, and `silent` the gateway's own timeout.
FAULTS = ['slow before', '502 before', '502 after', 'close before', 'close after', 'silent before', 'silent after']


class Relay:
    """A comment whose text names a fault meets it in its first attempt."""

    def __init__(self, gitea: Gitea) -> None:
        self.gitea, self.faults, self.client_has_left = gitea, set(FAULTS), threading.Event()

    def __call__(self, exchange: Exchange) -> None:
        request = exchange.request
        text = request.json()['body'].partition(':')[0] if request.method == 'POST' else ''
        kind, _, moment = (text if text in self.faults else '').partition(' ')
        self.faults.discard(text)
        if text == 'after slow before':
            self.client_has_left.set()
        if kind == 'slow':
            self.client_has_left.wait(WAIT_SECONDS)
        if moment != 'before' or kind == 'slow':
            response = self.gitea.request(request.method, request.target, request.headers, request.body)
        if kind == '502':
            exchange.answer(502, [], b'Bad gateway')
        elif kind == 'close':
            exchange.close()
        elif kind == 'silent':
            exchange.wait(10 * WAIT_SECONDS)
        else:
            headers = [(name, value) for name, value in response.headers if name.lower() not in SET_BY_RELAY]
            exchange.answer(response.status, headers, response.body)


@pytest.fixture(scope='module')
def gitea() -> Iterator[Gitea]:
    with Gitea('http://127.0.0.1') as gitea:
        gitea.api('POST', '/user/repos', {'name': 'pumps'})
        yield gitea


def comment(issue: int, text: str, options: str = '') -> str:
    body = json.dumps({'body': f'{text}: seals & <b>valves</b>'})
    return f'''send /api/v1{ISSUES}/{issue}/comments '{body}' -H "Authorization: token $TOKEN" {options}\n'''


def listed(user: User, *options: str) -> list[dict[str, str]]:
    return json.loads(user.run('op', 'list', '--json', *options).stdout)['operations']


@pytest.mark.parametrize('query', ['', '?since={since}'])
def test_comments_are_made_once(gitea: Gitea, tmp_path: pathlib.Path, query: str) -> None:
    """After each fault, the client goes on to another comment. That issue has more than a usual page of them."""
    tested, issue = (gitea.api('POST', ISSUES, {'title': title})['number'] for title in ('Test', 'Pump leaks'))
    for number in range(55):
        gitea.api('POST', f'{ISSUES}/{issue}/comments', {'body': f'Reading {number}'})
    upstream, relay = Upstream(), Relay(gitea)
    upstream.default = behaviour(relay)
    try:
        with User(tmp_path) as user:
            user.variables.update(API=f'http://127.0.0.1:{upstream.port}', TOKEN=gitea.token)
            ran = user.run('init', '--host', f'127.0.0.1:{upstream.port}',
                           '--protect', f'POST {ROUTE} per content for 1h', '--search', f'GET {ROUTE}{query}',
                           '--marker', 'body', '--finish', '10m', '--', *command_of(comment(tested, 'test')))
            text = user.file.read_text()
            assert ran.returncode == 0 and 'profile' not in text and 'order:' not in text
            user.file.write_text(text.replace('settle: 2m', 'settle: 3s') + '    timeout: 10s\n')

            script = ''.join(comment(issue, fault, '--max-time 2 || true') + comment(issue, f'after {fault}')
                             for fault in FAULTS)
            assert user.run('run', '--config', user.file, '--', *command_of(script)).returncode == 0

            def states() -> list[str]:
                return [operation['state'] for operation in listed(user)]

            eventually(lambda: states() == ['completed'] * 2 * len(FAULTS), 120, states)
            assert not relay.faults and not listed(user, '--needs-operator')
    finally:
        upstream.stop()
    made = [item['body'].partition(':')[0] for item in gitea.api('GET', f'{ISSUES}/{issue}/comments')[55:]]
    assert sorted(made) == sorted(FAULTS + [f'after {fault}' for fault in FAULTS])


def test_model_needs_no_search(gitea: Gitea, tmp_path: pathlib.Path) -> None:
    """`init` finds the list in one repository. In another, a retry is shown its comment, or is sent if that is lost."""
    tested = gitea.api('POST', ISSUES, {'title': 'Test'})['number']
    gitea.api('POST', '/user/repos', {'name': 'valves'})
    other = ISSUES.replace('pumps', 'valves')
    upstream = Upstream()
    upstream.default = behaviour(Relay(gitea))
    try:
        with User(tmp_path) as user:
            user.variables.update(API=f'http://127.0.0.1:{upstream.port}', TOKEN=gitea.token)
            user.run('init', '--host', f'127.0.0.1:{upstream.port}', '--protect', 'POST /*/comments confirm', '--',
                     *command_of(comment(tested, 'test'))).check_returncode()
            user.file.write_text(user.file.read_text().replace('settle: 1m', 'settle: 2s'))
            for fault, status in [('502 after', 22), ('close after', 22), ('502 before', 0), ('close before', 0)]:
                issue = gitea.api('POST', other, {'title': fault})['number']
                script = comment(issue, fault).replace(ISSUES, other).replace('send', 'post', 1)
                ran = user.run('run', '--config', user.file, '--task', str(issue), '--', *command_of(script))
                assert (ran.returncode, len(gitea.api('GET', f'{other}/{issue}/comments'))) == (status, 1), fault
    finally:
        upstream.stop()
