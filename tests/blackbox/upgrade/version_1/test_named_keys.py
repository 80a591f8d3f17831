"""The named keys of release 0.6.0 hold, although `scope`, `moved_from` and `ignore_headers` now give other ones.

To regenerate named-0.6.0.tar.xz, run this module as test_business_keys.py describes.
"""
import contextlib
import pathlib
import subprocess
import tarfile
import tempfile

import pytest

from harness.gate import BINARY, ROOT, Gate, command
from harness.named_site import ACTION, UPSTREAM, Site
from harness.postgres import ON_POSTGRES, store_settings
from harness.rules import said
from harness.upstream import answer, drop

from ..conftest import COMMITS
from ..record import without_owner
from ..scenario import start_upstream

FIXTURE = pathlib.Path(__file__).parent.with_name('named-0.6.0.tar.xz')
ENTRANCES = ['run', 'serve', 'proxy']
SETTINGS = {ACTION + 'unique.scope': 'global', ACTION + 'unique.for': 'forever', UPSTREAM + 'preserve_host': True,
            'tokens': {'ignore_headers': ['X-Workspace-Id'], 'retention': '36500d'}}
MOVED = {UPSTREAM + 'url': lambda site: f'http://localhost:{site.api.port}',
         UPSTREAM + 'moved_from': lambda site: site.api.url}
HEADERS = [{}, {'X-Workspace-Id': '1'}, {'X-Merchant-Request-Id': '1'}, {'Stripe-Account': 'a'}]


def pay_all(site, batch):
    return {site.pay(invoice=f'{batch}-{number}', headers=headers) for number, headers in enumerate(HEADERS)}


def make_keys(site):
    assert pay_all(site.start(), 'before') == pay_all(site.start(MOVED), 'after') == {'sent'}
    site.api.plan('/pay', drop())
    site.pay(invoice='unwanted')
    site.operate('op', 'resolve', site.operation, '--did-not', '--no-retry', '--why', 'not wanted')


@pytest.fixture
def api():
    server = start_upstream()
    yield server
    server.stop()


@pytest.mark.skipif(ON_POSTGRES, reason='the recording is a SQLite store')
@pytest.mark.every_case
@pytest.mark.parametrize('entrance', ENTRANCES)
def test_stored_keys_replay(tmp_path, api, entrance):
    with Site(tmp_path, api, entrance, SETTINGS | MOVED) as site:
        site.shell.data.mkdir(0o700, parents=True)
        subprocess.run(['tar', '--no-same-owner', '--strip-components=1', '-xpf', FIXTURE, '-C', site.shell.data,
                        entrance],
                       check=True)
        assert pay_all(site.start(), 'before') == pay_all(site, 'after') == {'replayed'}
        assert site.pay(invoice='unwanted') == ('write-blocked' if 'task' in site.traits else 'sent')
        assert pay_all(site, 'upgraded') == {'sent'}
        site.start(site.version_2())
        assert [pay_all(site, batch) for batch in ('before', 'after', 'upgraded')] == [{'replayed'}] * 3


@pytest.mark.long  # it builds the release
@pytest.mark.skipif(not ON_POSTGRES, reason='only PostgreSQL has several gateways')
@pytest.mark.parametrize('entrance', ['serve', 'proxy'])
def test_gateways_of_both_releases_share_keys(tmp_path, api, entrance, release_0_6_0):
    with Site(tmp_path / 'old', api, entrance, SETTINGS | MOVED, binary=release_0_6_0) as old, \
         Site(tmp_path / 'new', api, entrance, SETTINGS | MOVED | store_settings(old.shell.data)) as new:
        assert pay_all(old.start(), 'old') == pay_all(new.start(), 'new') == {'sent'}
        assert pay_all(old, 'new') == pay_all(new, 'old') == {'replayed'}
        for number, headers in enumerate(HEADERS * 5):
            before = api.effects()
            with old.begin(invoice=number, headers=headers) as one, new.begin(invoice=number, headers=headers) as other:
                assert 201 in (one.read_response().status, other.read_response().status)
            assert api.effects() == before + 1


PAYMENT = '/v1/payments', {'amount': 900, 'currency': 'EUR', 'invoice_id': 'INV-1'}
TICKET = '/v1/tickets', {'project': 'apollo', 'title': 'Pump leaks', 'source_event_id': 'e1'}
EXAMPLES = {
    'payments': PAYMENT, 'practice': PAYMENT, 'approvals': PAYMENT,
    'recovery': (PAYMENT[0], PAYMENT[1] | {'customer_id': 'c1'}),
    'actions': (TICKET[0], {'project': 'apollo', 'title': 'Pump leaks'}),
    'tickets': TICKET, 'workers/counterfoil': PAYMENT, 'billing-agent/counterfoil': PAYMENT,
    'deployments': ('/v1/deployments', {'environment': 'test', 'service': 'web', 'artifact': 'sha256:' + 'a' * 64}),
    'gitea': ('/api/v1/repos/alice/shop/issues', {'title': 'Pump leaks', 'body': 'Seen at 09:00.'}),
    'stripe': ('/v1/payment_intents', {'amount': 900, 'currency': 'eur', 'metadata': {'invoice_id': 'INV-1'}}),
}
RETRIES = [('k1', {}), ('k1', {}), ('k2', {}), ('k3', {'Stripe-Account': 'a'}), ('k4', {'Authorization': 'Bearer new'}),
           *((None, {'Counterfoil-Task': 'job', 'Counterfoil-Attempt': attempt}) for attempt in '12')]


@pytest.mark.long  # it builds the release
@pytest.mark.parametrize('name', EXAMPLES)
@pytest.mark.parametrize('release', ['0.6.0', '0.7.0'])
def test_released_example_sends_and_replays_what_it_did(tmp_path, api, name, release, old_program):
    text = subprocess.check_output(['git', 'show', f'{COMMITS[release]}:examples/{name}.yaml'], cwd=ROOT, text=True)
    text = text.replace('127.0.0.1:9101', f'localhost:{api.port}').replace(':9000', f':{api.port}')
    path, body = EXAMPLES[name]
    api.default = lambda exchange: (said({'data': []}) if exchange.request.method == 'GET' else answer())(exchange)

    headers = {'Authorization': 'Bearer old'} | ({'Prefer': 'wait=20'} if name == 'deployments' else {})
    needs_api_key = 'version: 2' in text.splitlines() and '\naccounts:' not in text

    def results(store, binary):
        gate, mark = Gate(tmp_path / store, api, text, env={'FAULT_PROGRAM': str(binary)}).start(), api.mark()
        try:
            sent = headers | ({'Counterfoil-Key': gate.key('shop', 'bot')['key']} if needs_api_key else {})
            responses = [gate.post(path, key, json=body, headers=sent | more) for key, more in RETRIES]
        finally:
            gate.stop()
        return [(each.status, each.outcome) for each in responses], [each.method for each in api.seen(since=mark)]

    first = results('upgraded', old_program)
    expected = {'awaiting_approval'} if name == 'approvals' else {'replayed', 'reused'}
    assert expected & {outcome for _, outcome in first[0]}
    assert results('new', BINARY) == results('old', old_program) == first
    assert results('upgraded', BINARY) == results('old', old_program)


def main():
    assert ' 0.6.0' in command('--version').stdout
    with tarfile.open(FIXTURE, 'w:xz') as archive, contextlib.ExitStack() as stack:
        upstream = start_upstream()
        stack.callback(upstream.stop)
        for entrance in ENTRANCES:
            with Site(pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())), upstream, entrance,
                      SETTINGS) as site:
                make_keys(site)
            for member in ('counterfoil.db', 'keys', 'audit'):
                archive.add(site.shell.data / member, f'{entrance}/{member}', filter=without_owner)


if __name__ == '__main__':
    main()
