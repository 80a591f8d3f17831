"""The first commands with the Gitea profile, on a real Gitea. Effects are counted in Gitea."""
import concurrent.futures
import pathlib
import subprocess
import threading
from collections.abc import Iterator

import pytest

from harness.drilled import User
from harness.upstream import Exchange, Upstream, behaviour
from servers import Gitea

SET_BY_RELAY = ('connection', 'content-length', 'date', 'transfer-encoding')
FAULTS = ['dropped', '502-before', '502-after', '504-late']
LATE_SECONDS = 40
PRELUDE = '''#!/bin/sh
set -e
call() { method=$1 path=$2; shift 2; curl -fsS -X $method "$API/api/v1$path" -H "Authorization: token $TOKEN" "$@"; }
post() { call POST "/repos/alice/$REPO/$1" --json "$2" -o response --retry 120 --retry-delay 1 --retry-max-time 120 \\
           --retry-all-errors; }
number() { grep -o '"number":[0-9]*' response | head -1 | cut -d: -f2; }
'''
# The comment needs the issue's number.
AGENT = PRELUDE + '''post issues '{"title": "Pump leaks", "body": "Seen at 09:00."}'
post issues/$(number)/comments '{"body": "A technician is on the way."}'
'''
RELEASE = '''post pulls '{"title": "Fix the pump", "head": "fix", "base": "main", "body": "Replaces the seal."}'
post releases '{"tag_name": "v1", "name": "First", "body": "No leak."}'
'''
RESET = PRELUDE + '''call DELETE /repos/alice/$REPO || true
call POST /user/repos --json '{"name": "'$REPO'", "auto_init": true, "default_branch": "main"}'
post contents/fix '{"content": "b2s=", "new_branch": "fix"}'
'''


@pytest.fixture(scope='module')
def gitea() -> Iterator[Gitea]:
    with Gitea('http://127.0.0.1') as gitea:
        yield gitea


class Relay:
    """The first write to a repository meets the fault that the repository is named after."""

    def __init__(self, gitea: Gitea) -> None:
        self.gitea, self.faults, self.has_committed_late = gitea, set(FAULTS), threading.Event()

    def __call__(self, exchange: Exchange) -> None:
        request, name = exchange.request, exchange.request.path.split('/')[5]
        fault = name if request.method == 'POST' and name in self.faults else None
        self.faults.discard(fault)
        if fault in ('502-before', '504-late'):
            exchange.answer(int(fault[:3]), [('Connection', 'close')], b'Gateway error')
        if fault == '502-before':
            return
        if fault == '504-late':
            exchange.wait(LATE_SECONDS)
        response = self.gitea.request(request.method, request.target, request.headers, request.body)
        if fault == '504-late':
            self.has_committed_late.set()
        elif fault == '502-after':
            exchange.answer(502, [], b'Gateway error')
        elif fault == 'dropped':
            exchange.close()
        else:
            headers = [(name, value) for name, value in response.headers if name.lower() not in SET_BY_RELAY]
            exchange.answer(response.status, headers, response.body)


def prepare(user: User, gitea: Gitea, host: str, repository: str, **scripts: str) -> None:
    user.variables.update(API=f'http://{host}', TOKEN=gitea.token, REPO=repository)
    for name, text in scripts.items():
        (user.home / name).write_text(text)
        (user.home / name).chmod(0o755)


def test_profile_without_a_file_finishes_each_job(gitea: Gitea, upstream: Upstream, tmp_path: pathlib.Path) -> None:
    """The jobs run side by side, because two of them wait for up to the profile's minute."""
    relay, host = Relay(gitea), f'127.0.0.1:{upstream.port}'
    upstream.default = behaviour(relay)

    def run_job(fault: str) -> int:
        gitea.api('POST', '/user/repos', {'name': fault})
        (tmp_path / fault).mkdir()
        with User(tmp_path / fault) as user:
            prepare(user, gitea, host, fault, agent=AGENT)
            return int(user.run('run', '--profile', f'gitea={host}', '--', './agent').returncode)

    with concurrent.futures.ThreadPoolExecutor(len(FAULTS)) as pool:
        assert list(pool.map(run_job, FAULTS)) == [0] * len(FAULTS)
    assert not relay.faults and relay.has_committed_late.wait(LATE_SECONDS)
    for fault in FAULTS:
        assert [issue['comments'] for issue in gitea.api('GET', f'/repos/alice/{fault}/issues?state=all')] == [1], fault


def test_profile_passes_the_strict_drill(gitea: Gitea, tmp_path: pathlib.Path) -> None:
    host, repository = f'127.0.0.1:{gitea.port}', 'POST /api/v1/repos/*/*'
    keys = {'issues': 'by title', 'issues/*/comments': 'by body', 'pulls': 'by head', 'releases': 'by tag_name'}
    rules = [word for path, key in keys.items()
             for word in ('--protect', f'{repository}/{path} {key}', '--finish', '10m')]
    with User(tmp_path) as user:
        prepare(user, gitea, host, 'drilled', agent=AGENT + RELEASE, reset=RESET)
        subprocess.run(['./reset'], cwd=user.home, env=user.variables, check=True)
        assert user.run('init', '--profile', f'gitea={host}', *rules, '--', './agent').returncode == 0
        user.reset = './reset'
        ran = user.drill('lost-response error-before', '--strict', script=['./agent'])
        assert ran.returncode == 0 and ran.results == ['once'] * 2 * len(keys)
