"""Three gateways on PostgreSQL go from an earlier release to this one, and then to a file that it could not read.

They change one at a time, under load. Release 0.6.0 starts with a version 1 file, and 0.7.0 with a version 2 file.
"""
import collections
import concurrent.futures
import contextlib
import itertools
import json
import random
import threading

import pytest

from harness.client import Closed
from harness.gate import BINARY, Gate, command
from harness.postgres import ON_POSTGRES, store_settings
from harness.upstream import drop
from harness.waiting import eventually

pytestmark = [pytest.mark.long,  # it builds the release
              pytest.mark.skipif(not ON_POSTGRES, reason='only PostgreSQL has several gateways')]

CLIENTS, WRITES_PER_STAGE = 4, 40
ROUTES = '/tickets', '/payments', '/orders'
VERSION_2 = 'version: 2\naccounts: {from: credential}\n'
REFUSALS = {'0.6.0': 'version 2 does not load beside', '0.7.0': 'does not load beside a live gateway of release 0.7.0'}
FILE = '''
threads: 1
{rules}
upstreams:
  default: {{url: "{url}"}}
actions:
  tickets:
    route: POST /tickets
  payments:
    route: POST /payments
    fields: {{id: {{type: string, required: true}}}}
    unique: {{by: [id], for: 1d}}
  orders:
    route: POST /orders
    fields: {{id: {{type: string, required: true}}}}
    unique: {{by: [id], for: 1d, scope: global}}
store: {store}
master_key: {{file: {master_key[file]}}}
'''


class Traffic:
    """Clients that send each write to all gateways at once, and retry an earlier one after it."""

    def __init__(self, gateways):
        self.gateways, self.numbers, self.stopped = gateways, itertools.count(), threading.Event()
        self.finished, self.responses = [], collections.defaultdict(set)

    def send(self, gateway, route, name):
        # Only a ticket keeps its idempotency key. The others rely on their business key.
        token = name if route == '/tickets' else f'attempt-{next(self.numbers)}'
        return gateway.post(route, token, json={'id': name}, account='Bearer shop')

    def succeeds(self, gateway, write):
        try:
            response = self.send(gateway, *write)
        except (OSError, Closed):
            return False
        assert response.status in (201, 409, 503), response
        if response.status == 201:
            self.responses[write].add(response.body)
        return response.status == 201

    def client(self, seed):
        rng = random.Random(seed)
        with concurrent.futures.ThreadPoolExecutor(len(self.gateways)) as pool:
            while not self.stopped.is_set():
                write = rng.choice(ROUTES), f'write-{next(self.numbers)}'
                eventually(lambda: sum(pool.map(self.succeeds, self.gateways, itertools.repeat(write))))
                self.finished.append(write)
                self.succeeds(rng.choice(self.gateways), rng.choice(self.finished))

    @contextlib.contextmanager
    def running(self):
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            clients = [pool.submit(self.client, seed) for seed in range(CLIENTS)]
            try:
                yield
            finally:
                self.stopped.set()
                for client in clients:
                    client.result()

    def wait_progress(self):
        target = len(self.finished) + WRITES_PER_STAGE
        eventually(lambda: len(self.finished) >= target, what='more writes')


@pytest.fixture
def gateways(rules, tmp_path, api, old_program):
    text = FILE.format(rules=rules, url=api.url, **store_settings(tmp_path / 'shared'))
    gateways = [Gate(tmp_path / name, config=text, env={'FAULT_PROGRAM': str(old_program)}) for name in 'abc']
    with contextlib.ExitStack() as stack:
        for gateway in gateways:
            stack.callback(gateway.stop)
            gateway.start()
        yield gateways


def reload(gateway, text, expected):
    since = len(gateway.log)
    gateway.reload(text)
    gateway.wait_log(expected, since)


def newer_file(release, file):
    if release == '0.6.0':
        return command('config', 'upgrade', file).stdout
    return file.read_text().replace('undeclared: deny', 'undeclared: keyed')


@pytest.mark.parametrize('release, rules', [('0.6.0', 'undeclared: protect'), ('0.6.0', 'undeclared: record'),
                                            pytest.param('0.7.0', VERSION_2 + 'undeclared: deny', id='0.7.0')])
def test_both_releases_and_both_files_execute_each_write_once(gateways, api, release):
    traffic, unknown = Traffic(gateways), [(route, f'lost-{route[1:]}') for route in ROUTES]
    for route, name in unknown:
        api.plan(route, drop())
        assert traffic.send(gateways[0], route, name).state == 'unknown'
    newer = newer_file(release, gateways[0].config_file)

    with traffic.running():
        for gateway in gateways:
            traffic.wait_progress()
            gateway.stop()
            gateway.env['FAULT_PROGRAM'] = str(BINARY)
            gateway.restart()
            if gateway is gateways[0]:
                reload(gateway, newer, REFUSALS[release])
        for gateway in gateways:
            traffic.wait_progress()
            reload(gateway, newer, '"reloaded"')
        traffic.wait_progress()

    assert all(map(traffic.succeeds, itertools.cycle(gateways), traffic.finished))
    assert {len(bodies) for bodies in traffic.responses.values()} == {1}
    assert {traffic.send(gateways[1], route, name).state for route, name in unknown} == {'unknown'}
    effects = collections.Counter(json.loads(seen.body)['id'] for seen in api.seen() if seen.method == 'POST')
    assert set(effects.values()) == {1} and len(effects) == len(traffic.finished) + len(unknown)
