"""What version 1 stored under releases 0.2.0 to 0.6.0 is replayed or held under a version 2 file, or refuses it.

The upstream starts empty, so every effect is a second one.
"""
import contextlib
import json
import pathlib
import subprocess
import time

import pytest

from harness.changes import accept
from harness.clock import WALL, Clock
from harness.fault import IS_STATIC

from . import keyless
from .projects import FIXTURE as PROJECTS, Projects, result_of
from .scenario import ORIGIN
from .stored_v1 import new_site

pytestmark = pytest.mark.skipif(IS_STATIC, reason='it sets the clock to the time of the recording')
DOWNTIME_SECONDS = 30
RECORD, KEYED = {'version': 2, 'undeclared': 'record'}, {'version': 2, 'undeclared': 'keyed'}
BY_CREDENTIAL = {'accounts': {'from': 'credential'}}


@pytest.fixture
def opened(tmp_path):
    """opened(archive, …) gives a site on the archive's data, which is in its folder `data`."""
    def open_site(archive, folder='.', data='.', entrance='run'):
        site, unpacked = stack.enter_context(new_site(tmp_path, entrance)), tmp_path / 'archive'
        unpacked.mkdir(0o700)
        subprocess.run(['tar', '--no-same-owner', '-xpf', pathlib.Path(__file__).with_name(f'{archive}.tar.xz'),
                        '-C', unpacked], check=True)
        recording = unpacked / folder / 'recording.json'
        recorded_at = json.loads(recording.read_text()).get('time') if recording.exists() else None
        if recorded_at:
            clock = Clock(tmp_path)
            clock.fields[WALL] += int(recorded_at + DOWNTIME_SECONDS - time.time()) * 10 ** 9
            site.use(clock)
        site.data.parent.mkdir(parents=True)
        (unpacked / folder / data).rename(site.data)
        return site

    with contextlib.ExitStack() as stack:
        yield open_site


def begin_accepting(site, file, cause):
    refusal = site.refusal(file)
    assert cause in refusal
    accept(refusal)
    site.begin(file)


def post(site, path, headers, body):
    site.headers = {name: site.headers[name] for name in ('Content-Type', 'Host', 'Proxy-Authorization')
                    if name in site.headers}
    return site.send('POST', path, headers, json.dumps(body).encode())


@pytest.mark.parametrize('mode', keyless.ROUTES)
def test_open_writes_of_0_3_0_are_held(opened, mode):
    site = opened('keyless-0.3.0', mode, '.local/state/counterfoil/gate', 'serve' if mode == 'serve' else 'run')
    begin_accepting(site, site.file(RECORD | BY_CREDENTIAL), 'matched by its content')
    for write in keyless.writes(mode):
        if write.fate in ('unknown', 'awaiting'):
            assert post(site, write.path, write.credential, {}) == 503 and 'upgrade-hold' in site.said, write


def test_business_keys_of_0_5_0_hold(opened):
    site = opened('keys-0.5.0')
    site.begin(site.file(RECORD | {'actions': {
        scope: {'route': f'POST /{scope}', 'unique': {'by': ['invoice']}} for scope in ('account', 'global')}}))
    for path in '/account', '/global':
        assert [post(site, path, {'Authorization': f'Bearer {token}'}, {'invoice': 'A', 'memo': token})
                for token in ('first', 'second')] == ['replayed', 403]


def test_lost_write_of_0_5_0_is_not_sent_with_a_new_token(opened):
    site = opened('lost-0.5.0')
    assert 'idempotency key' in site.refusal(site.file(RECORD))
    site.begin(site.file(KEYED))
    assert [post(site, '/payments', {'Authorization': f'Bearer {token}', 'Idempotency-Key': 'invoice-1'}, {})
            for token in ('first', 'second')] == ['replayed', 410]


@pytest.mark.parametrize('archive, folder, data, cause', [
    ('mcp-0.2.0', '.', '.local/state/counterfoil/gate', 'matched by its content'),
    ('keyless-0.3.0', 'mcp', '.local/state/counterfoil/gate', 'matched by its content'),
    ('repeats-0.4.0', 'sqlite', 'data', 'among other causes'),
    ('tools-0.4.0', '.', 'data', 'among other causes'),
    ('mesh-0.5.0', '.', '.', 'among other causes'),
    ('users-0.5.0', '.', '.', 'only a version 1 task')])
def test_writes_that_no_key_finds_refuse_the_file(opened, archive, folder, data, cause):
    site = opened(archive, folder, data)
    servers = {name: {} for name in ('s', *keyless.TOOLS)} | {'far': {'upstream': 'api'}}
    upstreams = {'default': {'url': f'http://{ORIGIN}'}, 'api': {'url': f'http://{ORIGIN}/mcp'}}
    begin_accepting(site, RECORD | {'upstreams': upstreams, 'mcp_servers': servers}, cause)


@pytest.mark.parametrize('entrance', ['run', 'serve', 'proxy'])
def test_named_keys_of_0_6_0_hold(opened, entrance):
    """Half of them were stored after the upstream had moved."""
    site = opened('named-0.6.0', entrance, entrance=entrance)
    file = site.file(RECORD | (BY_CREDENTIAL if entrance == 'serve' else {}) | {
        'tokens': {'ignore_headers': ['X-Workspace-Id']},
        'actions': {'pay': {'route': 'POST /pay', 'unique': {'by': ['invoice'], 'for': 'forever'}}}},
        url=f'http://localhost:{site.upstream.port}', moved_from=f'http://{ORIGIN}', preserve_host=True)
    site.begin(file)
    site.headers['Host'] = ORIGIN
    for number, headers in enumerate([{}, {'X-Workspace-Id': '1'}, {'X-Merchant-Request-Id': '1'},
                                      {'Stripe-Account': 'a'}]):
        headers['Authorization'] = 'Bearer token-of-shop'
        assert [post(site, '/pay', headers, {'invoice': f'{batch}-{number}'})
                for batch in ('before', 'after', 'new')] == ['replayed', 'replayed', 'sent']


def test_keys_and_rules_of_a_project_of_0_3_0_hold(shell):
    with Projects(shell) as projects:
        shell.data.mkdir(0o700, parents=True)
        subprocess.run(['tar', '--no-same-owner', '-xpf', PROJECTS, '-C', shell.data], check=True)
        refusal = shell.under(projects.options('live', version=2), ['true']).stderr
        assert 'free 1 live key: deploy was matched by its content' in refusal
        accept(refusal)
        live = projects.open('live', version=2)
        assert [live.pay('keyless'), live.pay('keyed', 'key'), live.pay('keyed', 'another')] == [result_of('live')] * 3
        assert projects.apis['live'].effects() == 0
        assert [live.post('/refund/live', f'k{amount}', amount=amount)[0] for amount in (41, 40, 1)] == [422, 201, 422]
        assert 'upgrade-hold' in live.post('/mail', 'new')[1]
        assert 'lock-held' in live.post('/deploy/held', 'new')[1]


def test_budget_of_0_3_0_is_refused_at_an_unclear_server(shell):
    """Staging may be production at a new address."""
    with Projects(shell) as projects:
        shell.data.mkdir(0o700, parents=True)
        subprocess.run(['tar', '--no-same-owner', '-xpf', PROJECTS, '-C', shell.data], check=True)
        (shell.data / 'attach').write_text(f'{projects.options("live", version=2)[1]}\0\0{shell.data}\0')
        accept(shell.under(projects.options('staging', version=2), ['true']).stderr)
        status, said = projects.open('staging', version=2).post('/refund/live', 'k1', amount=40)
        assert status == 409 and 'old_keys: own' in said and not projects.apis['staging'].effects()
