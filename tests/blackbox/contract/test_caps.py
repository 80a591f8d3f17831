"""What spends a cap, what returns it, and how an operator learns of it."""
import concurrent.futures
import contextlib
import json
import sqlite3
import time

import pytest

from harness.chat import CONSOLE, Chat
from harness.gate import ROOT, command, config
from harness.metrics import samples
from harness.periods import DAY, within_one_day  # noqa: F401
from harness.postgres import ON_POSTGRES
from harness.rules import said
from harness.upstream import answer, drop
from harness.waiting import eventually
from harness.webhooks import private_file

from .test_unsent import APPROVAL, BUDGET, DECLINE, FIELDS, LOOKUP, OUTBOX, PROBE, QUEUE, UNAUTHORIZED, UNIQUE, Case

COUNT = {'writes': 2, 'per': 'day'}
EUR, USD = ({'amount': 'amount', 'max': limit, 'currency': currency, 'per': 'day'}
            for currency, limit in (('EUR', 100), ('usd', 2**63 - 1)))
RULES = {'pay': {}, 'approved': APPROVAL | {'may_differ': ['amount']}, 'outbox': OUTBOX, 'probed': PROBE,
         'looked_up': LOOKUP, 'refund': BUDGET,
         'expiring': {'approval': {'when': 'always', 'expires': '1s'}},
         'lapsing': {'unique': {'per': 'content', 'for': '1s'}},
         'job': {'job': {'state': '/state', 'completed': ['done'], 'failed': ['failed'], 'every': '100ms'}},
         'payment': {'opens_budget': {'id': 'response/id', 'amount': 'amount'}}}
JSON = 'Content-Type', 'application/json'
NOTHING, ONE = {'writes': 0, 'EUR': 0}, {'writes': 1, 'EUR': 49}


def action(name, **rules):
    return {'route': f'POST /{name}/{{case}}', 'fields': FIELDS, 'caps': [COUNT, EUR, USD], **rules}


def file(upstream, actions, **settings):
    return json.dumps(config(upstream.url, version=2, actions=actions, undeclared='deny', client_mode='native',
                             outbox={'first_pause': '100ms', 'max_pause': '200ms', 'attempts': 1000}, **settings))


def capped(upstream, *caps, name='pay', **settings):
    return file(upstream, {name: action('pay', caps=caps, **UNIQUE)}, **settings)


@pytest.fixture(scope='module')
def config_of_file(upstream):
    actions = {name: action(name, **UNIQUE | rules) for name, rules in RULES.items()}
    return file(upstream, actions | {'keyed': action('keyed'), 'queued': action('queued', **QUEUE, **OUTBOX)})


class Account(Case):
    def __init__(self, gate, upstream, number, pool=None):
        super().__init__(gate, upstream, number, pool)
        self.name = f'shop-{number}'
        self.key = gate.key(self.name, 'bot')['key']
        self.plan('pay')

    def used(self):
        return {cap['currency'] or 'writes': cap['used'] for cap in self.gate.operator('/api/caps').json()['caps']
                if (cap['account'], cap['action']) == (self.name, self.path.split('/')[1])}

    def statuses(self, items, **options):
        return [self.send(item, **options).status for item in items]


@pytest.fixture
def shop(gate, upstream, number):
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        yield Account(gate, upstream, number, pool)


def test_burst_gets_exactly_the_cap_and_starts_no_pause(shop):
    responses = list(shop.pool.map(shop.send, map(str, range(30))))
    assert sorted(each.status for each in responses) == [201] * 2 + [429] * 28 and len(shop.sent) == 2
    before, refusal = time.time(), shop.send()
    assert -time.time() % DAY - 1 <= int(refusal.get('Retry-After')) <= -before % DAY + 2
    assert refusal.operation is None and refusal.json()['cap'].items() >= {'limit': 2, 'used': 2, 'left': 0}.items()


def test_each_currency_has_its_own_sum_which_cannot_overflow(shop):
    assert shop.statuses('AB', currency='USD', amount=USD['max']) == [201, 429]
    assert shop.statuses('BC', currency='eur', amount=100) == [201, 429]
    assert shop.used() == {'writes': 2, 'EUR': 100, 'USD': USD['max']}


def test_no_request_gets_round_an_amount_cap(shop):
    shop.plan('keyed')
    for fields in {'amount': -1}, {'amount': 101}, {'currency': 'GBP'}:
        assert ((response := shop.send(**fields)).status, response.slug) == (422, 'cap-amount')
    body = '{"item": "A", "currency": "EUR", "amount": 1%s}'
    for query, key, more in ('', None, ''), ('?amount=900', 'k', ''), ('', 'k', ', "amount": 900'):
        assert shop.gate.post(shop.path + query, key, body=(body % more).encode(),
                              headers=[*shop.headers(), JSON]).status in (400, 422)
    assert (shop.sent, shop.used(), shop.send().status) == ([], {}, 201)


@pytest.mark.every_case
@pytest.mark.parametrize('name', ['pay', 'keyed'])
def test_write_that_awaits_its_retry_asks_again(shop, name):
    shop.plan(name, *[answer(429, works=False)] * 2)
    first, _ = shop.send(), shop.send('B')
    assert shop.used() == NOTHING
    assert shop.statuses('BC') == [201, 201] and shop.send().slug == 'cap-exceeded'
    shop.operate('cancel', first)
    assert (shop.used(), shop.sent) == ({'writes': 2, 'EUR': 98}, list('ABBC'))


def test_unknown_write_keeps_its_share_until_it_is_known_absent(shop):
    shop.plan('pay', drop(), drop())
    first, second = shop.send(), shop.send('B')
    assert shop.send('C').status == 429
    shop.operate('resolve', first, '--happened')
    shop.operate('resolve', second, '--did-not')
    shop.operate('repeat', first, '--free-key')
    shop.operate('erase', first)
    assert shop.used() == ONE
    assert shop.statuses('AB') == [201, 429]


def test_probe_returns_a_share_and_a_lookups_hit_keeps_it(shop):
    shop.probe(404)
    shop.plan('probed', drop(works=False))
    shop.wait(shop.send(), state='queued')
    assert (shop.used(), shop.send().status, shop.used()) == (NOTHING, 201, ONE)
    shop.upstream.always(f'/found/{shop.number}', answer(200, [JSON], b'{"id": 1, "item": "A"}'))
    shop.plan('looked_up')
    assert (shop.send().status, shop.sent, shop.used()) == (200, [], ONE)


def test_pending_approvals_count_until_they_are_denied_or_cancelled(shop):
    shop.plan('approved')
    first, second = shop.send(), shop.send('B')
    assert shop.send('C').status == 429
    assert command('deny', first.operation, '--why', 'no', '--data', shop.gate.data).returncode == 0
    shop.operate('cancel', second)
    assert (shop.used(), shop.sent) == (NOTHING, [])


def test_expired_approval_returns_its_share_and_a_lapsed_unknown_write_does_not(shop):
    def send_without_key():
        return shop.gate.post(f'/lapsing/{shop.number}', json={'item': 'A', 'amount': 49, 'currency': 'EUR'},
                              headers=[*shop.headers(), ('Prefer', 'wait=0')])

    shop.plan('lapsing', drop())
    send_without_key()
    shop.plan('expiring')
    shop.wait(shop.send(), state='cancelled')
    assert shop.used() == NOTHING
    shop.plan('lapsing')
    eventually(lambda: send_without_key().status == 201)
    assert shop.used() == {'writes': 2, 'EUR': 98}


def test_retry_of_an_approved_write_spends_the_approved_amount(shop):
    shop.plan('approved', UNAUTHORIZED)
    shop.approve(shop.send())
    eventually(lambda: shop.used() == NOTHING)
    eventually(lambda: shop.send(amount=1, wait=30).status == 201)
    assert (shop.upstream.last(shop.path).json()['amount'], shop.used()) == (49, ONE)


def test_background_failure_returns_its_share(shop):
    shop.upstream.always('/jobs/1', said({'state': 'failed'}))
    for name, response in ('outbox', DECLINE), ('job', answer(202, [('Location', '/jobs/1')], b'{}')):
        shop.plan(name, response)
        shop.wait(shop.send(), state='failed')
        assert shop.used() == NOTHING


def test_op_send_asks_again(shop):
    shop.plan('queued')
    shop.reject_old_token()
    first = shop.send()
    eventually(lambda: shop.is_listed(first))
    assert shop.used() == ONE
    assert shop.send('B', token='new', amount=51, wait=30).status == 201
    eventually(lambda: shop.used() == {'writes': 1, 'EUR': 51})
    shop.plan('queued', drop())
    unknown = shop.send('C', token='new', amount=1, wait=30)
    refused = command('op', 'send', first.operation, '--why', 'wanted', '--data', shop.gate.data)
    assert refused.returncode and '2 writes per day' in refused.stderr
    shop.operate('resolve', unknown, '--did-not', '--no-retry')
    shop.plan('queued', answer(201))
    shop.operate('send', first)
    shop.wait(first, state='completed')
    assert shop.used() == {'writes': 2, 'EUR': 100}


def test_cap_and_budget_are_spent_together_or_not_at_all(shop):
    shop.pay()
    shop.plan('refund')
    assert (shop.send(amount=50).slug, shop.used()) == ('budget-exceeded', {})
    assert shop.statuses('ABC', amount=10) == [201, 201, 429]
    assert [each['used'] for each in shop.gate.operator('/api/budgets').json()['budgets']] == [20]


def test_list_has_pages_and_shows_a_viewer_only_its_account(shop, gate, upstream, number):
    for account in shop, Account(gate, upstream, f'{number}b'):
        account.send()
    viewer, found, cursor = [('Authorization', 'Bearer ' + gate.key(shop.name, 'ann', 'auditor')['key'])], [], ''
    for _ in gate.operator('/api/caps').json()['caps']:
        page = gate.admin(f'/api/caps?limit=1{cursor}', headers=viewer).json()
        found += [(cap['account'], cap['text']['left'], cap['refused']) for cap in page['caps']]
        cursor = f'&cursor={page["next"]}'
    assert (found, page['next']) == ([(shop.name, '1', False), (shop.name, '0.51', False)], None)


def test_only_a_rename_resets_a_cap(start_gate, upstream, number):
    shop = Account(gate := start_gate(upstream, capped(upstream, EUR)), upstream, number)

    def load(limit, name='pay'):
        gate.reload(capped(upstream, EUR | {'max': limit}, name=name))
        labels = f'{{action="{name}",per="day",unit="EUR"}}'
        eventually(lambda: samples(gate).get('counterfoil_cap_limit' + labels) == limit)
        return samples(gate)['counterfoil_cap_used' + labels]

    shop.send()
    gate.kill9()
    gate.restart()
    assert load(40) == 49
    assert (shop.send().outcome, shop.send('B').status, shop.send('B', amount=1).status) == ('replayed', 422, 429)
    assert [(cap['limit'], cap['left']) for cap in gate.operator('/api/caps').json()['caps']] == [(40, 0)]
    assert 'a rename' not in gate.tail() and load(50, 'renamed') == 0
    gate.wait_log("pay is gone and renamed has new caps; a rename resets an action's caps")
    assert (shop.statuses('ABC'), shop.sent) == ([201, 201, 429], ['A', 'B'])


@pytest.mark.skipif(ON_POSTGRES, reason="periods follow the database's clock")
def test_caps_whose_periods_end_together_count_separately(start_gate, upstream, number, clock):
    """In the day's last hour."""
    settings = capped(upstream, {'writes': 3, 'per': 'hour'}, {'writes': 4, 'per': 'day'})
    shop = Account(gate := start_gate(upstream, settings, env=clock.env), upstream, number)
    gate.stop()
    clock.advance(-time.time() % DAY + 23 * 3600 + 60)
    gate.restart()
    assert (shop.statuses('ABCD'), shop.sent) == ([201, 201, 201, 429], ['A', 'B', 'C'])
    assert [cap['used'] for cap in gate.operator('/api/caps').json()['caps']] == [3, 3]


@pytest.mark.skipif(ON_POSTGRES, reason="periods follow the database's clock")
def test_write_counts_in_the_period_of_its_claim(start_gate, upstream, number, clock):
    settings = capped(upstream, COUNT | {'per': 'hour'}, EUR | {'max': 200})
    shop = Account(gate := start_gate(upstream, settings, env=clock.env), upstream, number)

    def advance(seconds):
        """While the gateway is stopped, because such a jump would time out a connection."""
        gate.stop()
        clock.advance(seconds)
        gate.restart()

    advance(-time.time() % DAY + 1)
    shop.plan('pay', drop(), drop())
    first, second = shop.send(), shop.send('B')
    assert 3600 < int(shop.send('C', amount=200).get('Retry-After')) < DAY
    assert (seconds := int(shop.send('C').get('Retry-After'))) < 3600
    advance(seconds)
    assert shop.send('C').status == 201
    shop.operate('resolve', first, '--did-not')
    assert shop.used() == {'writes': 1, 'EUR': 98}
    assert (shop.send().status, shop.used()) == (201, {'writes': 2, 'EUR': 147})
    advance(40 * DAY)
    advance(3600)  # nothing is purged for an hour after a gap
    eventually(lambda: samples(gate)['counterfoil_operations_purged_total'])
    assert shop.send('D').status == 201
    shop.operate('resolve', second, '--did-not', '--no-retry')
    assert shop.used() == ONE
    gate.stop()
    with contextlib.closing(sqlite3.connect(gate.data / 'counterfoil.db')) as store:
        assert [len(store.execute(f'SELECT 1 FROM {rows}').fetchall())
                for rows in ('budget', 'document WHERE kind = 7', 'notice WHERE op < 0')] == [2, 2, 0]


def test_only_the_first_refusal_notifies(start_gate, upstream, number, tmp_path):
    private_file(secret := tmp_path / 'secret', b'whsec_' + b'c2VjcmV0' * 6)
    notify = {'url': upstream.url + '/hook', 'secret_file': str(secret)}
    gate = start_gate(upstream, capped(upstream, COUNT, notify=notify))
    shop, other = (Account(gate, upstream, f'{number}{suffix}') for suffix in 'ab')
    assert shop.statuses('ABCD') == [201, 201, 429, 429]
    gate.wait_log('notified')
    gate.stop()
    gate.restart()
    assert shop.statuses('E') + other.statuses('ABC') == [429, 201, 201, 429]
    upstream.wait_seen('/hook', 2)
    events = {each.get('webhook-id'): each.json() for each in upstream.seen('/hook')}.values()
    assert [(each['type'], each['data']['account'], each['data']['used']) for each in events] == [
        ('cap.reached', shop.name, 2), ('cap.reached', other.name, 2)] and len(upstream.seen('/hook')) == 2


def test_chat_message_names_the_cap(start_gate, upstream, number, request):
    request.addfinalizer((chat := Chat()).stop)
    shop = Account(start_gate(upstream, capped(upstream, EUR, **chat.settings())), upstream, number)
    shop.statuses('ABC')
    [message] = chat.messages()
    assert (message.title, message.link) == ('A cap has refused a write', CONSOLE + '/#/caps')
    assert message.text.startswith(f'Cap: 1.00 EUR per day\nAction: pay\nAccount: {shop.name}\n')


def test_one_request_cannot_carry_several_counted_writes(start_gate, upstream, number):
    actions = {'mail': {'route': 'POST /rpc', 'operation': 'send', 'caps': [COUNT]},
               'post': {'route': 'POST /graphql', 'mutation': 'send', 'caps': [COUNT]}}
    settings = json.loads(file(upstream, actions)) | {'undeclared': 'record'}
    shop = Account(gate := start_gate(upstream, json.dumps(settings)), upstream, number)
    call, query = {'jsonrpc': '2.0', 'id': 1, 'method': 'send', 'params': {}}, {'query': 'mutation { send { id } }'}
    for path, body in [('/rpc', [call] * 3), ('/graphql', [query] * 3),
                       ('/graphql', {'query': 'mutation { a: send { id } b: send { id } c: send { id } }'})]:
        assert gate.post(path, 'several', json=body, headers=shop.headers()).status >= 400 and not upstream.seen(path)
    for path, body, member in ('/rpc', call, 'jsonrpc'), ('/graphql', query, 'errors'):
        last = [gate.post(path, f'{path}{n}', json=body, headers=shop.headers()) for n in range(3)][-1]
        assert (last.status, member in last.json(), len(upstream.seen(path))) == (429, True, 2)


def test_caps_that_could_not_hold_do_not_load(upstream, tmp_path):
    wrong = {
        'is empty': [], 'too many': [COUNT] * 25, 'not a mapping': [5], 'no `per`': [{'writes': 1}],
        'minute': [COUNT | {'per': 'week'}], '1 to': [COUNT | {'writes': 0}], 'neither': [{'per': 'day'}],
        'either writes or an amount': [COUNT | EUR], 'repeats': [EUR, EUR | {'currency': 'eur'}],
        'whole number': [EUR | {'max': 1.5}], 'positive': [EUR | {'max': 2**63}],
        'not a money field': [EUR | {'amount': 'item'}], 'did you mean amount': [EUR | {'amount': 'amont'}],
        'in minor units': [EUR | {'max': 5000.0}], 'ISO 4217': [EUR | {'currency': 'EURO'}],
    }
    files = {text: capped(upstream, *caps) for text, caps in wrong.items()} | {
        'each new token would reset them': capped(upstream, COUNT, accounts={'from': 'credential'}),
        'cannot use caps': file(upstream, {'pay': action('pay', natural=True)}),
        'declared money field': file(upstream, {'pay': {'route': 'POST /pay', 'caps': [EUR], **UNIQUE}})}
    for text, content in files.items():
        (tmp_path / 'file.yaml').write_text(content)
        checked = command('config', 'check', tmp_path / 'file.yaml')
        assert checked.returncode and text in checked.stderr, checked.stderr


@pytest.mark.parametrize('rule, is_read', [
    ({'caps': [EUR | {'amount': '/order/total', 'per': 'day'}]}, True),
    ({'approval': {'when': [{'field': '/order/total', 'over': 100000}]}}, True),
    ({'approval': {'when': 'always'}}, True),
    ({'budget': {'of': 'wallet', 'amount': '/order/total'}}, True),
    ({'opens_budget': {'amount': '/order/total', 'id': 'response/id'}}, True),
    ({'caps': [{'writes': 1, 'per': 'day'}]}, False),
])
def test_amount_that_a_rule_reads_needs_a_unit(upstream, tmp_path, rule, is_read):
    for unit in {}, {'unit': 'minor'}, {'unit': 'major'}:
        total = {'type': 'money', 'currency': 'EUR', 'required': True, **unit}
        fields = {'wallet': {'type': 'string', 'required': True},
                  'order': {'type': 'object', 'required': True, 'fields': {'total': total}}}
        (tmp_path / 'file.yaml').write_text(file(upstream, {'pay': {'route': 'POST /pay', 'fields': fields, **rule}}))
        checked = command('config', 'check', tmp_path / 'file.yaml')
        assert (checked.returncode, checked.stderr.count('no `unit`')) == \
            ((2, 1) if is_read and not unit else (0, 0)), checked.stderr


def test_guides_file_counts_cents_of_one_currency(start_gate, upstream):
    text = (ROOT / 'docs/guide/actions.md').read_text().partition('### Caps')[2].split('```')[1].partition('\n')[2]
    gate = start_gate(None, text.replace('https://api.shop.example', upstream.url))
    headers = {'Counterfoil-Key': gate.key('shop', 'bot')['key']}
    bodies = [{'invoice_id': n, 'amount': 400000, 'currency': code} for n, code in enumerate(['KWD', 'EUR', 'EUR'])]
    assert [gate.post('/v1/payments', json=body, headers=headers).status for body in bodies] == [422, 201, 429]
    assert upstream.effects('/v1/payments') == 1
