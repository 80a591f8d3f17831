"""`mcp init` with its suggested answers, for npm's gitea-mcp and real Gitea. Issues are counted in Gitea.

A relay before Gitea gives the first attempt of each issue a fault. The profile's `settle` is a minute, so the four
hosts wait side by side.
"""
import concurrent.futures
import json
import os
import re
import threading
import time

from harness.gate import BINARY
from harness.mcp import Client, Host, text
from harness.screen import on_screen
from harness.upstream import Exchange, Upstream, behaviour
from servers import Gitea, installed
from test_gitea_profile import ISSUES, MARKER, SET_BY_RELAY
from test_mcp_init import HERE, HOSTS_OWN

FAULTS = DROPPED, ERROR_BEFORE, ERROR_AFTER, LATE = 'dropped', '502 before', '502 after', '504 and a late commit'
COMMIT_SECONDS, RETRY_SECONDS, PAUSE_SECONDS = 40, 120, 2


class Relay:
    """An issue's title is its fault."""

    def __init__(self, gitea: Gitea) -> None:
        self.gitea, self.unused, self.has_committed = gitea, set(FAULTS), threading.Event()

    def __call__(self, exchange: Exchange) -> None:
        request = exchange.request
        fault = request.method == 'POST' and request.json()['title'] in self.unused and request.json()['title']
        self.unused.discard(fault)
        if fault in (ERROR_BEFORE, LATE):
            exchange.answer(504 if fault == LATE else 502, [('Connection', 'close')])
        if fault == ERROR_BEFORE:
            return
        time.sleep(COMMIT_SECONDS if fault == LATE else 0)
        response = self.gitea.request(request.method, request.target, request.headers, request.body)
        if fault == LATE:
            self.has_committed.set()
        elif fault == DROPPED:
            exchange.close()
        elif fault == ERROR_AFTER:
            exchange.answer(502)
        else:
            headers = [(name, value) for name, value in response.headers if name.lower() not in SET_BY_RELAY]
            exchange.answer(response.status, headers, response.body)


def set_up(host: Host, url: str, token: str) -> None:
    (host.home / '.mcp.json').write_text(json.dumps({'mcpServers': {'forge': {
        'command': str(installed('node')), 'args': [str(HERE / 'node_modules/gitea-mcp/dist/stdio.js')],
        'env': {'GITEA_HOST': url, 'GITEA_ACCESS_TOKEN': token}}}}))
    host.env |= {**dict.fromkeys(HOSTS_OWN, ''), 'DO_NOT_TRACK': '1'}
    answers = [('start 1 server', 'y'), ('Use it?', ''), ('run twice', ''), ('your approval', ''), ('Install it', 'y')]
    shown = on_screen([BINARY.resolve(), 'mcp', 'init'], answers, cwd=host.home, env={**os.environ, **host.env})
    print(shown)
    assert shown.status == 0 and 'hidden marker' in shown.text and 'can be intercepted' in shown.text
    [name] = re.findall(r'^data: \$\{HOME\}/(.*)', (host.home / 'counterfoil.yaml').read_text(), re.M)
    host.data = host.home / name


def create_issue(host: Host, title: str) -> str:
    """Repeats the call until it succeeds, and returns its result."""
    assistant = Client([installed('node'), HERE / 'assistant_host.mjs', '.mcp.json'],
                       cwd=host.home, env={**os.environ, **host.env})
    host.clients.append(assistant)
    assert assistant.lines.get(timeout=120) == b'ready\n'
    issue = {'owner': 'alice', 'repo': 'pumps', 'title': title, 'body': 'Seen at 09:00.'}
    deadline = time.monotonic() + RETRY_SECONDS
    while True:
        assistant.send(id=1, method='forge/issue__create', params={'input': issue})
        result = json.loads(assistant.lines.get(timeout=RETRY_SECONDS))['result']
        print(title, round(deadline - time.monotonic()), result)
        if not result.get('isError') and 'thrown' not in result:
            return str(text(result))
        assert time.monotonic() < deadline, result
        time.sleep(PAUSE_SECONDS)


def test_each_fault_gives_one_issue_and_its_result(host: Host, upstream: Upstream) -> None:
    with Gitea(upstream.url) as gitea, concurrent.futures.ThreadPoolExecutor(len(FAULTS)) as pool:
        gitea.api('POST', '/user/repos', {'name': 'pumps'})
        upstream.default = behaviour(relay := Relay(gitea))
        set_up(host, upstream.url, gitea.token)
        results = dict(zip(FAULTS, pool.map(lambda title: create_issue(host, title), FAULTS), strict=True))
        assert relay.has_committed.wait(COMMIT_SECONDS) and not relay.unused
        issues = gitea.api('GET', f'{ISSUES}?state=all')
    assert sorted(issue['title'] for issue in issues) == sorted(FAULTS)
    for issue in issues:
        assert MARKER.search(issue['body']) and issue['html_url'] in results[issue['title']]
    assert not json.loads(host.run('op', 'list', '--needs-operator', '--json').stdout)['operations']
