"""Unmodified clients under `counterfoil run`, against a real Gitea over HTTPS."""
import contextlib
import json
import os
import re
import signal
import sqlite3
import subprocess

import pytest

from declared import PER_CONTENT, protecting, recording
from harness.run import Shell
from harness.upstream import answer
from harness.waiting import eventually
from servers import installed

from .conftest import NAME

SECONDS = 120

REQUESTS = """
import os, sys, requests
url, title, timeout = sys.argv[1:]
response = requests.post(url, json={'title': title}, timeout=float(timeout),
                         headers={'Authorization': 'token ' + os.environ['TOKEN']})
response.raise_for_status()
print(response.text)
"""
FETCH = """
const [url, title, timeout] = process.argv.slice(1);
const response = await fetch(url, {method: 'POST', body: JSON.stringify({title}),
  signal: AbortSignal.timeout(1000 * timeout),
  headers: {'Authorization': `token ${process.env.TOKEN}`, 'Content-Type': 'application/json'}});
if (!response.ok)
  process.exit(1);
console.log(await response.text());
"""
# Each takes the URL, the title and a timeout in seconds.
CLIENTS = {
    'curl': lambda: ('sh', '-c', r'exec curl -sSf -m "$2" -H "Authorization: token $TOKEN" '
                                 r'--json "{\"title\": \"$1\"}" "$0"'),
    'gh': lambda: ('sh', '-c', 'exec timeout --foreground "$2" gh api "$0" -H "Authorization: token $TOKEN" '
                               '-f title="$1"'),
    'wget': lambda: ('sh', '-c', r'exec wget -q -O - -t 1 -T "$2" --header "Authorization: token $TOKEN" '
                                 r'--header "Content-Type: application/json" --post-data "{\"title\": \"$1\"}" "$0"'),
    'requests': lambda: ('/usr/bin/python3', '-c', REQUESTS),
    'fetch': lambda: (installed('node'), '--input-type=module', '-e', FETCH),
}


@contextlib.contextmanager
def stalled(gitea):
    """Gitea takes requests, but waits for its database."""
    with contextlib.closing(sqlite3.connect(gitea.directory / 'data' / 'gitea.db', timeout=SECONDS)) as database:
        database.execute('BEGIN EXCLUSIVE')
        yield


def issues(gitea, title):
    return [each for each in gitea.api('GET', '/repos/alice/notes/issues?limit=50') if each['title'] == title]


def is_running(shell):
    return (shell.data / 'gate.sock').exists() and shell.ask('op', 'list', '--state', 'running')['operations']


@pytest.mark.parametrize('ending', ['killed', 'timed out'])
@pytest.mark.parametrize('client', CLIENTS)
def test_interrupted_write_makes_one_issue(shell, gitea, client, ending):
    """The same command, run again, returns the issue that the first one made. The console shows both runs."""
    title, options = f'{client} {ending}', protecting(shell, gitea.public_url)
    command = (*CLIENTS[client](), f'{gitea.public_url}/api/v1/repos/alice/notes/issues', title)
    shell.under(options, ('true',))
    with stalled(gitea):
        if ending == 'killed':
            first = shell.start(options, (*command, SECONDS), start_new_session=True)
            eventually(lambda: is_running(shell))
            os.killpg(first.pid, signal.SIGKILL)
            assert shell.finish(first).returncode == -signal.SIGKILL
        else:  # a busy machine may need more time to send it
            assert any(shell.under(options, (*command, timeout), seconds=SECONDS).returncode and is_running(shell)
                       for timeout in (1, 4, 16))
    second = shell.under(options, (*command, SECONDS), seconds=SECONDS)
    assert second.returncode == 0, second.stderr
    [issue] = issues(gitea, title)
    assert json.loads(second.stdout)['id'] == issue['id'] and ': 1 write, 1 replayed' in second.stderr
    get = shell.console()
    run = eventually(lambda: [each for each in get('/api/runs')['runs'] if each['id'] in second.stderr])[0]
    [operation] = eventually(lambda: get(f'/api/operations?run={run["id"]}')['operations'])
    assert (run['server'], operation['state']) == (f'{NAME}:{gitea.port}', 'completed')


@pytest.mark.parametrize('client', CLIENTS)
def test_intended_repeat_makes_a_second_issue(shell, gitea, client):
    """A client that got its response means the next request."""
    title = f'{client} twice'
    command = (*CLIENTS[client](), f'{gitea.public_url}/api/v1/repos/alice/notes/issues', title, SECONDS)
    for _ in range(2):
        assert shell.under(protecting(shell, gitea.public_url), command, seconds=SECONDS).returncode == 0
    assert len(issues(gitea, title)) == 2


def test_git_clones_and_pushes(shell, gitea):
    """Debian's git verifies with GnuTLS. The push is larger than limits.max_body, and clones run in parallel."""
    (shell.home / 'large').write_bytes(os.urandom(3_000_000))
    ran = shell.under(recording(shell, NAME), ('sh', '-ec', """
        git config --global user.name Alice; git config --global user.email alice@example.test
        git clone -q "$0" work; cd work
        git commit -q --allow-empty -m small; git push -q
        cp ../large .; git add large; git commit -q -m large; git push -q; cd ..
        git clone -q "$0" a & git clone -q "$0" b; wait $!
        cmp large a/large; cmp large b/large
        """, f'https://alice:{gitea.token}@{NAME}:{gitea.port}/alice/notes.git'), seconds=SECONDS)
    assert ran.returncode == 0 and 'no request was intercepted' not in ran.stderr, ran.stderr
    head = subprocess.check_output(['git', '-C', shell.home / 'work', 'rev-parse', 'HEAD'], text=True).strip()
    assert gitea.api('GET', '/repos/alice/notes/commits?limit=1&stat=false')[0]['sha'] == head


def test_go_and_gnutls_accept_constraints_on_addresses(shell, gitea):
    """The CA also covers an IPv4 and an IPv6 address."""
    ran = shell.under(recording(shell, NAME, '127.0.0.1', '::1'), ('sh', '-ec', """
        gh api "https://$0/api/v1/version"
        git ls-remote "https://alice:$TOKEN@127.0.0.1:${0#*:}/alice/notes.git"
        """, f'{NAME}:{gitea.port}'), seconds=SECONDS)
    assert ran.returncode == 0 and 'version' in ran.stdout and 'HEAD' in ran.stdout, ran.stderr


def test_profile_recovers_after_the_gateway_is_killed(shell, gitea):
    """With no operator, the retry gets the issue whose response was lost."""
    options = shell.configure(version=2, upstreams={'default': {'url': gitea.public_url, 'profile': 'gitea'}},
                              actions={'issues.create': PER_CONTENT})
    command = (*CLIENTS['curl'](), f'{gitea.public_url}/api/v1/repos/alice/notes/issues', 'recovered', SECONDS)
    shell.under(options, ('true',))
    logged = len(gitea.log.read_bytes())
    with stalled(gitea):
        first = shell.start(options, command)
        eventually(lambda: re.search(rb'slow.*POST', gitea.log.read_bytes()[logged:]))  # Gitea has the request
        os.kill(shell.gateway_pid(), signal.SIGSTOP)
    try:
        eventually(lambda: issues(gitea, 'recovered'))
    finally:
        shell.stop_gateway(signal.SIGKILL)
    assert shell.finish(first).returncode
    second = eventually(lambda: (ran := shell.under(options, command, seconds=SECONDS)).returncode == 0 and ran)
    assert [json.loads(second.stdout)['id']] == [issue['id'] for issue in issues(gitea, 'recovered')]


@pytest.mark.parametrize('has_proxy', [False, True])
def test_chromium_keeps_its_route(tmp_path, upstream, has_proxy):
    """It cannot send the run's secret. A browser's MCP server may be given a profile that is meant for others."""
    shell, url = Shell(tmp_path), f'http://site.test:{upstream.port}/'
    page = f'<iframe src="//exempt.test:{upstream.port}/in">'
    upstream.default = answer(200, [('Content-Type', 'text/html')], page.encode())
    browser = ('chromium', '--headless', '--no-sandbox', '--disable-gpu', '--dump-dom',
               '--host-resolver-rules=MAP *.test 127.0.0.1', url)
    del shell.variables['TMPDIR']  # too long for the browser's socket
    if has_proxy:
        shell.variables.update(http_proxy=f'http://ann:secret@127.0.0.1:{upstream.port}', no_proxy='.exempt.test')
    try:
        assert 'iframe' in shell.under(recording(shell, 'api.test'), browser, seconds=SECONDS).stdout
    finally:
        shell.stop()
    assert {url if has_proxy else '/', '/in'} <= {request.target for request in upstream.seen()}
