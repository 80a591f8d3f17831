"""Three gateways on PostgreSQL go from an earlier release to this one, and then to a file that it could not read.

They change one at a time, under load. Release 0.6.0, which has only version 1, is in version_1/.
"""
import collections
import concurrent.futures
import contextlib
import itertools
import json
import random
import re
import subprocess
import threading
import time

import pytest

from harness.client import Closed
from harness.gate import BINARY, Gate, command
from harness.postgres import ON_POSTGRES, store_settings
from harness.upstream import answer, drop
from harness.waiting import eventually

pytestmark = [pytest.mark.long,  # it builds the release
              pytest.mark.skipif(not ON_POSTGRES, reason='only PostgreSQL has several gateways')]

CLIENTS, WRITES_PER_STAGE = 4, 40
ROUTES = '/tickets', '/payments', '/orders'
ROUTES_OF_0_8_0 = '/messages', '/credits', '/undeclared'
KEYED_ROUTES = '/tickets', '/undeclared'  # the others rely on their business key
RULES_OF_0_7_0 = 'version: 2\naccounts: {from: credential}\nundeclared: deny'
RULES_OF_0_8_0 = 'version: 2\naccounts: {from: key}\nundeclared: keyed'
REFUSALS = {'0.6.0': 'version 2 does not load beside', '0.7.0': 'does not load beside a live gateway of release 0.7.0',
            '0.8.0': 'does not load beside a live gateway of release 0.8.0'}
SINCE_0_8_0 = '0.8.0', '0.9.0'
RELOAD_RESULT = re.compile('"reloaded"|does not load beside')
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
{actions}
store: {store}
master_key: {{file: {master_key[file]}}}
'''
ACTIONS_OF_0_8_0 = '''
  messages:
    route: POST /messages
    unique: {per: content, for: 1h}
  credits:
    route: POST /credits
    unique: {by: [id]}
    caps: [{writes: 1000000, per: day}]
  refunds:
    route: POST /refunds
    unique: {by: [id]}
    probe: {get: "/search?id={id}", found: {status: 200}, absent: {status: 404}, settle: 1s, every: 200ms}
'''
ADD_HOLD = 'for: 1h}', 'for: 1h, hold: 0s}'
ADD_FINISH = '    probe:', '    finish: 10m\n    probe:'
ADD_VALUES = 'every: 200ms}', 'every: 200ms, values: {id: ".*"}}'
ACTIONS = {'0.8.0': ACTIONS_OF_0_8_0,
           '0.9.0': ACTIONS_OF_0_8_0.replace('for: 1h}', 'for: 1h, hold: 30m}').replace(*ADD_FINISH)}


class Traffic:
    """Clients that send each write to all gateways at once, and retry an earlier one after it."""

    def __init__(self, gateways, release):
        self.gateways, self.numbers, self.stopped = gateways, itertools.count(), threading.Event()
        self.finished, self.responses = [], collections.defaultdict(set)
        self.routes, self.headers = ROUTES, []
        if release in SINCE_0_8_0:  # a cap needs an account that is not a credential
            self.routes += ROUTES_OF_0_8_0
            self.headers = [('Counterfoil-Key', gateways[0].key('shop', 'bot')['key'])]
            eventually(lambda: all(each.get('/', headers=self.headers).status != 401 for each in gateways))

    def send(self, gateway, route, name):
        token = name if route in KEYED_ROUTES else f'attempt-{next(self.numbers)}'
        return gateway.post(route, token, json={'id': name}, account='Bearer shop', headers=self.headers)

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
                write = rng.choice(self.routes), f'write-{next(self.numbers)}'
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
def gateways(release, rules, tmp_path, api, old_program):
    actions = ACTIONS.get(release, '')
    text = FILE.format(rules=rules, actions=actions, url=api.url, **store_settings(tmp_path / 'shared'))
    gateways = [Gate(tmp_path / name, config=text, env={'FAULT_PROGRAM': str(old_program)}) for name in 'abc']
    with contextlib.ExitStack() as stack:
        for gateway in gateways:
            stack.callback(gateway.stop)
            gateway.start()
        yield gateways


def reload(gateway, text):
    """The log line that accepts the file, or refuses it because of an older gateway."""
    since = len(gateway.log)
    gateway.reload(text)
    return eventually(lambda: next(filter(RELOAD_RESULT.search, gateway.log[since:]), None), what=gateway.tail)


def load(gateway, text):
    """Repeats the reload, because a gateway takes a moment to notice that the last older one has left."""
    eventually(lambda: '"reloaded"' in reload(gateway, text), what=gateway.tail)


def upgrade(gateway):
    gateway.stop()
    gateway.env['FAULT_PROGRAM'] = str(BINARY)
    gateway.restart()


def sent(api):
    return collections.Counter(json.loads(seen.body)['id'] for seen in api.seen() if seen.method == 'POST')


def newer_file(release, file):
    if release == '0.6.0':
        return command('config', 'upgrade', file).stdout
    if release == '0.7.0':
        return file.read_text().replace('undeclared: deny', 'undeclared: keyed')
    if release == '0.8.0':
        return file.read_text().replace(*ADD_HOLD).replace(*ADD_FINISH)
    return file.read_text().replace(*ADD_VALUES)


@pytest.mark.parametrize('release, rules', [pytest.param('0.7.0', RULES_OF_0_7_0, id='0.7.0'),
                                            *(pytest.param(each, RULES_OF_0_8_0, id=each) for each in SINCE_0_8_0)])
def test_both_releases_and_both_files_execute_each_write_once(gateways, api, release):
    traffic, first_day = Traffic(gateways, release), time.gmtime().tm_yday
    unknown = [(route, f'lost-{route[1:]}') for route in traffic.routes]
    for gateway, (route, name) in zip(itertools.cycle(gateways), unknown):  # too few on each to start a pause
        api.plan(route, drop())
        assert traffic.send(gateway, route, name).state == 'unknown'
    newer = newer_file(release, gateways[0].config_file)

    with traffic.running():
        for gateway in gateways:
            traffic.wait_progress()
            upgrade(gateway)
            if gateway is gateways[0]:  # the setting that 0.9.0 lacks stores nothing, so it loads beside that release
                assert REFUSALS.get(release, '"reloaded"') in reload(gateway, newer)
        for gateway in gateways:
            traffic.wait_progress()
            load(gateway, newer)
        traffic.wait_progress()

    assert all(map(traffic.succeeds, itertools.cycle(gateways), traffic.finished))
    assert {len(bodies) for bodies in traffic.responses.values()} == {1}
    assert {traffic.send(gateways[1], route, name).state for route, name in unknown} == {'unknown'}
    effects = sent(api)
    assert set(effects.values()) == {1} and len(effects) == len(traffic.finished) + len(unknown)

    if release in SINCE_0_8_0:  # both releases counted each credit once, so this cap has room for exactly one more
        load(gateways[0], newer.replace('writes: 1000000', f'writes: {api.effects("/credits") + 1}'))
        statuses = [traffic.send(gateways[0], '/credits', name).status for name in ('last', 'too-many')]
        assert statuses == [201, 429] or time.gmtime().tm_yday != first_day


@pytest.mark.parametrize('release, rules', [pytest.param('0.8.0', RULES_OF_0_8_0, id='0.8.0')])
@pytest.mark.parametrize('setting, edit, route', [('unique.hold', ADD_HOLD, '/messages'),
                                                  ('finish', ADD_FINISH, '/refunds')], ids=['hold', 'finish'])
def test_a_new_setting_is_refused_while_both_releases_run(gateways, api, release, setting, edit, route):
    # Shows also that it loads afterwards, and then makes a new lost write but not one that the old release stored.
    traffic, first, last = Traffic(gateways, release), gateways[0], gateways[-1]
    newer = first.config_file.read_text().replace(*edit)
    api.always('/search', answer(404, works=False))
    api.plan(route, drop(works=False), drop(works=False))
    traffic.send(last, route, 'old')

    for gateway in gateways[:-1]:
        upgrade(gateway)
    assert f'{setting} {REFUSALS[release]}' in reload(first, newer)
    upgrade(last)
    for gateway in gateways:
        load(gateway, newer)

    traffic.send(first, route, 'new')
    if setting == 'unique.hold':
        assert [traffic.send(last, route, name).status for name in ('old', 'new')] == [503, 201]
    eventually(lambda: api.effects(route) == 1)
    assert sent(api) == {'old': 1, 'new': 2}


@pytest.mark.parametrize('release, rules', [pytest.param('0.9.0', RULES_OF_0_8_0, id='0.9.0')])
def test_both_releases_finish_each_promised_write_once(gateways, api, release):
    # Shows it for a lost write of each gateway before each restart. No client retries these writes.
    traffic, promised = Traffic(gateways, release), []
    with traffic.running():
        for restarted in gateways:
            api.always('/search', answer(400, works=False))  # so that no resend takes a planned loss
            for gateway in gateways:
                traffic.wait_progress()
                promised.append(f'refund-{len(promised)}')
                api.plan('/refunds', drop(works=False))
                assert 'finish_by' in traffic.send(gateway, '/refunds', promised[-1]).json()
            api.always('/search', answer(404, works=False))
            upgrade(restarted)
            eventually(lambda: api.effects('/refunds') == len(promised))

    for gateway, name in zip(itertools.cycle(gateways), promised):
        eventually(lambda: traffic.succeeds(gateway, ('/refunds', name)))
    assert sent(api) == {**dict.fromkeys(promised, 2), **{name: 1 for _, name in traffic.finished}}


@pytest.mark.parametrize('release, rules', [pytest.param('0.9.0', RULES_OF_0_8_0, id='0.9.0')])
def test_both_releases_obey_the_oldest_release_of_a_migration(gateways, api, release):
    # Shows that one for 0.9.0 lets both in, and one for 0.10.0 keeps 0.9.0 out, although it is the lesser as text.
    def migrate(*releases):
        migrations = [word for oldest in releases for word in (oldest, '', 'SELECT 1')]
        return subprocess.run([BINARY.parent / 'tests/store/later_release', url, *migrations], capture_output=True,
                              text=True, timeout=180).stderr

    traffic, (new, old, other) = Traffic(gateways, release), gateways
    url = re.search('^store: (.*)', new.config_file.read_text(), re.M)[1]
    other.stop()
    assert migrate('0.9.0') == ''
    upgrade(new)
    assert 'its upgrade needs at least 0.10.0' in migrate('0.9.0', '0.10.0')
    assert traffic.succeeds(old, ('/payments', 'first'))

    old.stop()
    assert migrate('0.9.0', '0.10.0') == ''
    assert old.launch().wait_exit() != 0 and 'upgrade counterfoil to at least 0.10.0' in old.tail()
    upgrade(old)
    assert all(traffic.succeeds(gateway, ('/payments', name)) for gateway in (new, old) for name in ('first', 'second'))
    assert sent(api) == {'first': 1, 'second': 1}
