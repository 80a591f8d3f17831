"""The business keys, digests, definitions and budget reservations that release 0.7.0 stored keep their meaning.

To regenerate version-2-0.7.0.tar.xz, whose keys protect nothing else, run from the repository root:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.test_version_2_data
"""
import contextlib
import json
import pathlib
import subprocess
import tarfile
import tempfile

import pytest

from harness.gate import Gate, command
from harness.upstream import answer

from .record import without_owner
from .scenario import start_upstream

FIXTURE = pathlib.Path(__file__).with_name('version-2-0.7.0.tar.xz')
AMOUNT = {'amount': {'type': 'money', 'currency': 'EUR', 'unit': 'minor', 'required': True}}
COOKIES = 'session=ann; __cf_bm=first; _ga=GA1.1.1'
ROTATED = 'session=ann; __cf_bm=second; AWSALB=new'
WRITES = {
    'plain': ('/payments', 'first', {}, {'invoice': 'A', 'amount': 100}),
    'cookies': ('/payments', None, {'Cookie': COOKIES}, {'invoice': 'B', 'amount': 100}),
    'tenant': ('/payments', None, {'X-Shop': 'north'}, {'invoice': 'A', 'amount': 5}),
    'task': ('/pulls', None, {'Counterfoil-Task': 'job', 'X-Repository': 'site'}, {'title': 'Fix'}),
    'keyed': ('/tickets', 'ticket', {'Cookie': COOKIES}, {'title': 'Leak'}),
}


def file(upstream, name='payments', by=('invoice',), tickets=(), **settings):
    return json.dumps({
        'version': 2, 'upstreams': {'default': {'url': upstream.url}}, 'accounts': {'tenant_headers': ['X-Shop']},
        'tokens': {'retention': 'forever'}, **settings,
        'actions': {
            name: {'route': 'POST /payments', 'fields': AMOUNT, 'unknown_fields': 'keep', 'may_differ': ['memo'],
                   'unique': {'by': by, 'for': 'forever'},
                   'opens_budget': {'id': 'response/id', 'amount': 'amount', 'for': 'forever'}},
            'refunds': {'route': 'POST /refunds', 'fields': AMOUNT | {'payment': {'type': 'string', 'required': True}},
                        'budget': {'of': 'payment', 'amount': 'amount'}},
            'pulls': {'route': 'POST /pulls',
                      'unique': {'per': 'task', 'by': ['header:X-Repository'], 'for': 'forever'}},
            'tickets': {'route': 'POST /tickets', **dict(tickets)}}})


class Shop:
    def __init__(self, gate, upstream):
        self.gate, self.upstream = gate, upstream
        self.headers = {'Counterfoil-Key': gate.key('shop', 'bot')['key'], 'Authorization': 'Bearer a'}

    def post(self, path, key, headers, body):
        return self.gate.post(path, key, headers=list((self.headers | headers).items()), json=body)

    def retry(self, name, key=None, headers=(), **fields):
        path, own_key, own_headers, body = WRITES[name]
        return self.post(path, key or own_key, own_headers | dict(headers), body | fields)

    def refund(self, key, amount):
        return self.post('/refunds', key, {}, {'payment': 'plain', 'amount': amount})

    def find(self, query):
        listed = self.gate.get(f'/.counterfoil/operations?{query}', headers=list(self.headers.items()))
        return listed.json()['operations']

    def writes(self):
        return [seen.json() for seen in self.upstream.seen() if seen.method == 'POST']

    def record(self):
        """Of the payment's 100, 10 are refunded and 30 are reserved."""
        for name, write in WRITES.items():
            body = json.dumps({'id': name}).encode()
            self.upstream.plan(write[0], answer(201, [('Content-Type', 'application/json')], body))
            assert self.post(*write).outcome == 'created'
        assert self.retry('plain', 'second').outcome == 'reused'
        self.upstream.plan('/payments', answer(500))
        assert self.retry('plain', 'lost', invoice='C').state == 'unknown'
        assert self.refund('done', 10).status == 201
        self.upstream.plan('/refunds', answer(429))
        assert self.refund('limited', 30).status == 429

    def assert_replays(self):
        assert [self.retry(name).json() for name in WRITES] == [{'id': name} for name in WRITES]
        assert self.retry('plain', 'third', memo='May').json() == {'id': 'plain'}
        assert self.retry('plain', 'second', invoice='D').slug == 'key-reused'
        assert self.retry('plain', note='new').slug == 'request-differs'
        assert self.retry('plain', 'lost', invoice='C').slug == 'outcome-unknown'
        assert self.retry('cookies', headers={'Cookie': COOKIES.replace('ann', 'bob')}).slug == 'other-caller'

    def assert_remaining(self, amount):
        assert self.refund('too-much', amount + 1).slug == 'budget-exceeded'
        assert self.refund('rest', amount).status == 201


@contextlib.contextmanager
def serving(home, **changes):
    upstream = start_upstream()
    gate = Gate(home, config=file(upstream, **changes))
    try:
        yield Shop(gate.start(), upstream)
    finally:
        gate.stop()
        upstream.stop()


@pytest.fixture
def home(tmp_path):
    (tmp_path / 'data').mkdir(0o700)
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', tmp_path / 'data'], check=True)
    return tmp_path


@pytest.mark.every_case
@pytest.mark.parametrize('changes', [{}, {'name': 'renamed', 'by': ['invoice', 'amount'],
                                          'tickets': {'unique': {'by': ['header:Idempotency-Key']}}}],
                         ids=['same', 'edited'])
def test_stored_writes_replay(home, changes):
    """Also with new routing cookies, and in status queries. The edited file needs the stored definitions."""
    with serving(home, **changes) as shop:
        shop.assert_replays()
        for name in 'cookies', 'keyed':
            assert shop.retry(name, headers={'Cookie': ROTATED}).json() == {'id': name}
        for query in 'token=second', 'business_key=A':
            assert [each['token'] for each in shop.find(query)] == ['first']
        assert not shop.writes()


@pytest.mark.every_case
@pytest.mark.parametrize('refusals', [0, 2])
@pytest.mark.parametrize('ending, refunds', [('retried', [30, 60]), ('cancelled', [90])])
def test_stored_reservation_counts_once(home, refusals, ending, refunds):
    """Even if the refund first gets further 429s."""
    with serving(home) as shop:
        for _ in range(refusals):
            shop.upstream.plan('/refunds', answer(429))
            assert shop.refund('limited', 30).status == 429
        if ending == 'retried':
            assert shop.refund('limited', 30).status == 201
        else:
            [refund] = shop.find('token=limited')
            assert command('op', 'cancel', refund['id'], '--why', 'unwanted', '--data', shop.gate.data).returncode == 0
        shop.assert_remaining(refunds[-1])
        assert [each['amount'] for each in shop.writes()[refusals:]] == refunds


def test_stored_writes_can_be_erased(home):
    """Their keys and budgets stay, also under an edited file."""
    with serving(home) as shop:
        for name in WRITES:
            command('op', 'erase', shop.retry(name).operation, '--why', 'asked', '--data', shop.gate.data)
    with serving(home, by=['invoice', 'amount']) as shop:
        assert {shop.retry(name).status for name in WRITES} == {410}
        assert not shop.find('business_key=A') and not shop.writes()
        shop.assert_remaining(60)


def main():
    assert ' 0.7.0' in command('--version').stdout
    with tempfile.TemporaryDirectory() as directory, tarfile.open(FIXTURE, 'w:xz') as archive:
        with serving(directory) as shop:
            shop.record()
            assert shop.refund('too-much', 61).slug == 'budget-exceeded'
        for member in ('counterfoil.db', 'keys', 'audit'):
            archive.add(shop.gate.data / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
