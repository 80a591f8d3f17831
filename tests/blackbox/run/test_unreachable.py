"""A named host that cannot be reached fails the client's connection, and the report names the unsent writes."""
import socket
import subprocess
import sys
from collections.abc import Iterator

import pytest

from harness.gate import command
from harness.run import Shell, UserProxy
from harness.upstream import Upstream
from harness.waiting import WAIT_SECONDS, eventually

from .files import KEYED
from .test_report import PYTHON_POST, report_of
from .test_writes import HOST, WRITE

KEY = ('-H', 'Idempotency-Key: k')
NO_RESPONSE = (0, '')


@pytest.fixture(params=['http', 'https'])
def closed(request: pytest.FixtureRequest) -> Iterator[Upstream]:
    tls = request.getfixturevalue('certs').server() if request.param == 'https' else None
    server = Upstream(tls=tls, listening=False)
    yield server
    server.stop()


def is_not_sent(response: tuple[int, str]) -> bool:
    return response[0] == 503 and 'problem:not-sent' in response[1]


def test_every_request_fails_and_a_retry_sends_it_once(shell: Shell, closed: Upstream) -> None:
    """Each write is listed once, however often it was tried, until it is sent."""
    large = ('-H', 'Transfer-Encoding: chunked', '-d', 'a' * 2000)
    requests = {'/read': (), '/keyless': WRITE, '/keyed': (*KEY, *WRITE), '/large': large}
    run = shell.open(*shell.declare(limits={'max_body': '1KiB'}, **KEYED), *HOST)
    url = closed.url.replace('127.0.0.1', 'localhost')
    get = shell.console()

    def listed() -> list[tuple[str, str, int]]:
        attention = get(f'/api/runs?id={run.id}')['runs'][0]['attention'] or {'items': []}
        return [(item['path'], item.get('reason'), item['count']) for item in attention['items']]

    for path, arguments in 2 * list(requests.items()):
        response = run.curl(*arguments, url + path)
        assert is_not_sent(response) if path == '/keyed' else response == NO_RESPONSE
    eventually(lambda: listed() == [(path, 'connect', 1) for path in ('/keyless', '/keyed', '/large')])
    closed.listen()
    for path in ('/keyless', '/keyed', '/large'):
        assert run.curl(*requests[path], url + path)[0] == 201 and closed.effects(path) == 1
    closed.stop()
    assert run.curl(*KEY, *WRITE, url + '/keyed')[0] == 201
    [line] = report_of(run)
    assert '/keyed: ' in line and 'never sent' not in line  # about its replay


@pytest.mark.slow
@pytest.mark.parametrize('closed', ['http'], indirect=True)
def test_only_the_retried_write_leaves_the_report(shell: Shell, closed: Upstream) -> None:
    """Another body length or another key is another write. A retry with a new key counts for all."""
    def send(path: str, key: str, body: str = 'a') -> int:
        return run.curl('-H', f'Idempotency-Key:{key}', '-d', body, closed.url + path)[0]

    run = shell.open(*shell.declare(**KEYED), '--host', '127.0.0.1')
    assert {send('/x', ''), send('/x', '', 'longer')} == {0}
    assert {send('/y', 'k1'), send('/y', 'k2'), send('/z', 'k3')} == {503}
    closed.listen()
    assert {send('/x', ''), send('/y', 'k1'), send('/z', 'k4')} == {201}
    assert [line.partition(', because the host refused')[0] for line in report_of(run)] == [
        f'POST 127.0.0.1:{closed.port}{path}: was never sent' for path in ('/x', '/y')]


@pytest.mark.parametrize('closed', ['http'], indirect=True)
def test_queued_write_keeps_its_response(shell: Shell, closed: Upstream) -> None:
    """The gateway sends it later. It does not send a write whose lookup could not connect."""
    file = shell.declare(upstreams={'default': {'url': closed.url}}, actions={
        'queue': {'route': 'POST /x', 'dispatch': 'outbox', 'client_mode': 'native'},
        'create': {'route': 'POST /y', 'fields': {'title': {'type': 'string', 'required': True}},
                   'unique': {'by': ['title']},
                   'lookup': {'get': '/y/{title}', 'found': {'status': 200}, 'absent': {'status': 404}}}})
    run = shell.open(*file, '--host', '127.0.0.1')
    assert run.curl(*KEY, *WRITE, closed.url + '/x')[0] == 202 and is_not_sent(run.curl(*WRITE, closed.url + '/y'))
    [line] = [each for each in report_of(run) if '/x: ' not in each]
    assert '/y: was never sent, because the host refused' in line


@pytest.mark.slow
def test_urllib_raises_its_usual_error(shell: Shell, closed: Upstream) -> None:
    """A loop that waits for a server catches only URLError."""
    ran = shell.under((*HOST, '--host', '127.0.0.1'), (sys.executable, '-c', PYTHON_POST, closed.url + '/x'))
    assert ran.returncode == 1 and 'urllib.error.URLError: ' in ran.stderr and '/x: was never sent' in ran.stderr


def test_causes(shell: Shell, api: Upstream, user_proxy: UserProxy) -> None:
    """A broken handshake, an unknown CA and a proxy that refuses."""
    del shell.variables['SSL_CERT_FILE']
    run = shell.open(*HOST)
    api.on_connect('close')
    assert run.curl(*WRITE, api.url + '/x') == run.curl(*WRITE, api.url + '/y') == NO_RESPONSE
    broken, unverified, host = report_of(run)
    assert 'TLS handshake' in broken and 'failed verification' in unverified
    assert host.startswith(f'localhost:{api.port}: the gateway could not verify') and 'SSL_CERT_FILE' in host
    run = shell.open(*HOST, env={'HTTPS_PROXY': user_proxy.url.replace('ann', 'bob')})
    assert run.curl(*WRITE, api.url + '/z') == NO_RESPONSE
    assert 'your proxy failed' in report_of(run)[0] and not api.seen()


def test_connect_timeout(shell: Shell) -> None:
    """A server whose backlog is full ignores further connections."""
    with socket.create_server(('127.0.0.1', 0), backlog=0) as server, socket.create_connection(server.getsockname()):
        url = f'http://127.0.0.1:{server.getsockname()[1]}'
        file = shell.declare(upstreams={'default': {'url': url, 'connect_timeout': '1s'}})
        run = shell.open(*file, '--host', '127.0.0.1')
        assert run.curl(*WRITE, url + '/x') == NO_RESPONSE
    assert 'connecting to the host timed out' in report_of(run)[0]


def test_unknown_name(shell: Shell) -> None:
    """The namespace has no name server."""
    isolated = ['unshare', '-Urn', 'sh', '-c', 'PATH=$PATH:/usr/sbin:/sbin; ip link set lo up && exec "$@"', 'sh']
    if subprocess.run([*isolated, 'true'], capture_output=True).returncode:
        pytest.skip('needs user namespaces')
    argv = shell.argv(('--host', 'api.invalid'), ('curl', '-s', *WRITE, 'http://api.invalid/x'))
    ran = subprocess.run(isolated + argv, env=shell.variables, capture_output=True, text=True, timeout=WAIT_SECONDS)
    assert ran.returncode and '/x: was never sent, because the host name could not be resolved' in ran.stderr


@pytest.mark.parametrize('closed', ['http'], indirect=True)
def test_credential_check_cannot_connect(shell: Shell, closed: Upstream) -> None:
    """It precedes a replay."""
    file = shell.declare(upstreams={'default': {'url': closed.url}}, auth={'check': {'get': '/me', 'cache': '0s'}},
                         **KEYED)
    run = shell.open(*file, '--host', '127.0.0.1')
    request = (*KEY, *WRITE, closed.url + '/x')
    assert run.curl(*request)[0] == run.curl(*request)[0] == 503
    closed.listen()
    assert run.curl(*request)[0] == 201 and closed.effects('/x') == 1
    closed.stop()
    assert run.curl(*request)[0] == 503


@pytest.mark.slow
@pytest.mark.parametrize('closed', ['http'], indirect=True)
def test_token_endpoint_is_down(shell: Shell, closed: Upstream) -> None:
    """If it responds without a token, the client gets the gateway's explanation."""
    oauth2 = {'token_url': closed.url + '/token', 'client_id': 'a'}
    file = shell.declare(upstreams={'default': {
        'url': closed.url, 'credential': {'secret': 's', 'allow_unauthenticated': True, 'oauth2': oauth2},
        'accounts': 'all'}}, **KEYED)
    run = shell.open(*file, '--host', '127.0.0.1')
    assert command('secret', 'set', 's', '--data', shell.data, stdin='secret').returncode == 0
    assert run.curl(closed.url + '/x') == run.curl(*WRITE, closed.url + '/x') == NO_RESPONSE
    closed.listen()
    assert run.curl(*KEY, *WRITE, closed.url + '/y')[0] == 503
    assert '/x: was never sent, because the token endpoint could not be reached' in report_of(run)[0]
