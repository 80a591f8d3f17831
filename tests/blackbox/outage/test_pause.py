"""New declared writes are not sent while an upstream gives no definite answers."""
import concurrent.futures
import itertools
import json

import pytest

from contract.table.bank import LOST
from contract.table.entrances import ENTRANCES
from contract.table.job import Job
from harness.chat import Chat
from harness.client import Connection
from harness.gate import command, config
from harness.metrics import sample
from harness.upstream import Hold, Upstream, answer, behaviour, hang, held
from harness.waiting import eventually

BY_INVOICE = {'unique': {'by': ['invoice']}}
ACTIONS = {name: {'route': f'POST /{name}', **rules} for name, rules in {
    'pay': BY_INVOICE,
    'mail': BY_INVOICE,
    'keyed': {},
    'orders': {**BY_INVOICE, 'route': 'POST /shops/{shop}'},
    'strict': {**BY_INVOICE, 'succeeded_when': [{'status': 201}], 'statuses': {'failed': [500]}},
    'queued': {**BY_INVOICE, 'dispatch': 'outbox'},
    'approved': {**BY_INVOICE, 'approval': {'when': 'always'}},
}.items()}


class Shop:
    """A gateway before an API that answers every request alike."""

    def __init__(self, start_gate, clock):
        self.api, self.numbers = Upstream(), itertools.count()
        self.start_gate, self.clock = start_gate, clock
        self.respond(502)

    def start(self, upstream=(), **settings):
        self.file = config(self.api, **{'version': 2, 'actions': ACTIONS, 'undeclared': 'pass', **settings})
        self.file['upstreams']['default'].update(upstream)
        self.gate = self.start_gate(config=json.dumps(self.file), env=self.clock.env)
        self.key = self.gate.key('shop', 'bot')['key']
        return self.gate

    def respond(self, status):
        self.api.default = answer(status)

    def send(self, path='/pay', invoice=None, headers=(), **fields):
        invoice = invoice or f'INV-{next(self.numbers)}'
        headers = {'Counterfoil-Key': self.key, 'Authorization': 'Bearer live', **dict(headers)}
        return self.gate.post(path, invoice, json={'invoice': invoice, **fields}, headers=list(headers.items()))

    def is_paused(self, path='/pay', **options):
        before = len(self.api.seen(path))
        response = self.send(path, **options)
        if len(self.api.seen(path)) > before:
            return False
        assert (response.status, response.outcome, response.operation) == (503, 'not_sent', None), response
        assert response.json()['type'].endswith('not-sent') and int(response.get('Retry-After')) > 0
        return True

    def trip(self, path='/pay', **options):
        assert [self.is_paused(path, **options) for _ in range(4)] == [False, False, False, True]

    def recover(self):
        self.respond(201)
        eventually(lambda: self.gate.operator('/api/pauses').json()['paused'][0]['health'] == 'passing')

    def operate(self, *arguments):
        ran = command(*arguments, '--data', self.gate.data)
        assert ran.returncode == 0, ran.stderr
        return ran.stdout

    def metric(self, name):
        return sample(self.gate, f'upstream_{name}{{upstream="default"}}')


@pytest.fixture
def shop(start_gate, clock):
    shop = Shop(start_gate, clock)
    yield shop
    shop.api.stop()


@pytest.mark.every_case
@pytest.mark.parametrize('path', ['/pay', '/keyed'])
def test_only_new_writes_are_paused(shop, path):
    """Everything else gets its usual response, and the paused request cancels nothing."""
    gate = shop.start({'health': '/health?deep=1'})
    shop.api.plan(path, answer(502), answer(201), answer(429))
    _, paid, limited = (shop.send(path, name) for name in ('lost', 'paid', 'limited'))
    shop.trip(path)
    assert shop.send(path, 'paid').body == paid.body and shop.send(path, 'paid', amount=2).status == 422
    assert shop.send(path, 'lost').outcome == 'unknown'
    assert shop.is_paused(path, invoice='limited') and not shop.is_paused('/undeclared')
    assert shop.send(path, 'limited', amount=2).status in (422, 503)
    assert gate.operator(f'/api/operations/{limited.operation}').json()['state'] == 'queued'
    assert gate.get('/read', headers=[('Counterfoil-Key', shop.key)]).status == 502
    shop.recover()
    check = shop.api.last('/health')
    assert (check.method, check.target, check.get('Authorization')) == ('GET', '/health?deep=1', None)
    assert shop.send(path, 'paid').outcome == 'replayed' and shop.metric('paused') == 1
    assert shop.send(path, 'limited').status == 201 and shop.metric('paused') == 0
    assert len(shop.api.seen(path)) == 7


def test_writes_that_are_found_at_once_are_not_paused(shop):
    """A proxy in front of a slow API can report an error for every write that it makes."""
    def search(exchange):
        invoice = exchange.request.target.partition('=')[2]
        made = [seen.json() for seen in shop.api.seen('/pay') if seen.is_effect and seen.json()['invoice'] == invoice]
        exchange.answer(200, [('Content-Type', 'application/json')], json.dumps({'data': made}).encode())

    shop.start(actions={'pay': {**ACTIONS['pay'], 'probe': {
        'get': '/search?invoice={invoice}', 'found': {'status': 200, 'at': '/data/0', 'as': 201}}}})
    shop.api.always('/search', behaviour(search))
    shop.api.always('/pay', answer(504, works=True))
    assert ([shop.send().status for _ in range(8)], shop.api.effects('/pay')) == ([201] * 8, 8)
    shop.api.always('/pay', answer(504, works=False))
    shop.trip()


def test_others_are_not_stopped(shop):
    """They were idle while one action of one caller failed."""
    gate = shop.start(accounts={'tenant_headers': ['X-Shop']})
    shop.trip()
    for path, headers in [('/mail', {}), ('/pay', {'X-Shop': 'b'}), ('/pay', {'Authorization': 'Bearer other'}),
                          ('/pay', {'Counterfoil-Key': gate.key('other', 'bot')['key']})]:
        shop.api.plan(path, answer(201))
        assert shop.send(path, headers=headers).status == 201
    assert shop.is_paused(headers={'X-Other': 'b'})


def test_one_failing_path_stops_no_other(shop):
    """A second failing path makes it the action's outage."""
    shop.start()
    shop.trip('/shops/1')
    shop.api.plan('/shops/2', answer(201))
    assert [shop.is_paused(f'/shops/{number}') for number in (2, 1, 3, 4)] == [False, True, False, True]


def test_definite_answers_and_one_bad_job_pause_nothing(shop):
    """The 200 is unknown because of succeeded_when, and the 500 is a declared failure."""
    shop.start()
    for _ in range(4):
        lost = shop.send(invoice='bad')
        shop.operate('op', 'resolve', lost.operation, '--did-not', '--why', 'x')
    for status in (200, 400, 429, 500):
        shop.respond(status)
        assert not any(shop.is_paused('/strict') for _ in range(4))
    assert [shop.metric(name) for name in ('pauses_total', 'attempts_total', 'unknown_total')] == [0, 20, 8]


def test_one_trial_at_a_time(shop):
    """The others wait for its result, so they lose no attempt."""
    hold = Hold()
    shop.start()
    shop.trip()
    shop.recover()
    shop.api.plan('/pay', held(hold))
    with concurrent.futures.ThreadPoolExecutor(5) as pool, shop.clock.paused():
        responses = [pool.submit(shop.send) for _ in range(5)]
        hold.wait_entered()
        assert shop.send('/mail').status == 201 and len(shop.api.seen('/pay')) == 4
        hold.release()
        eventually(lambda: shop.metric('paused') == 0)
        shop.clock.advance(1)
    assert [each.result().status for each in responses] == [201] * 5


def test_a_write_stops_waiting_for_the_trial_when_its_client_leaves(shop):
    hold = Hold()
    shop.start()
    shop.trip()
    shop.recover()
    shop.api.plan('/pay', held(hold))
    headers = {'Counterfoil-Key': shop.key, 'Authorization': 'Bearer live', 'Content-Type': 'application/json'}
    with concurrent.futures.ThreadPoolExecutor(1) as pool, Connection(shop.gate.port) as leaving:
        with shop.clock.paused():
            trial = pool.submit(shop.send)
            hold.wait_entered()
            leaving.send_request('POST', '/pay', headers, b'{"invoice": "left"}')
            leaving.half_close()
            assert shop.send('/mail').status == 201
            hold.release()
            assert trial.result().status == 201
        assert leaving.read_response().outcome == 'not_sent' and len(shop.api.seen('/pay')) == 4


def test_trials_while_writes_fail(shop):
    """After five minutes whatever the check says, and with doubling waits once it passes."""
    shop.start()
    shop.trip()
    shop.clock.advance(300)
    assert not shop.is_paused() and shop.is_paused()
    shop.api.always('/pay', answer(500))
    shop.recover()
    with shop.clock.paused():
        for wait in (5, 10, 20):
            assert not shop.is_paused() and shop.send().get('Retry-After') == str(wait)
            checks = len(shop.api.seen('/'))
            shop.clock.advance(wait)  # which times out a health check in flight, so wait for the next one
            eventually(lambda checks=checks: len(shop.api.seen('/')) > checks)
            shop.recover()


def test_a_hang_pauses(shop):
    """The health check hangs too."""
    shop.api.default = hang()
    shop.start({'timeout': '200ms'}, tokens={'max_wait': '100ms'})
    eventually(lambda: shop.send() and shop.metric('paused_requests_total'))
    assert shop.metric('unknown_total') == 3
    shop.recover()
    eventually(lambda: shop.send().status == 201)


def test_dispatched_writes_wait(shop):
    """They are accepted, keep their approval and attempts, and end the pause without a client."""
    gate = shop.start(outbox={'attempts': 1}, tokens={'max_wait': '100ms'})
    for path in ('/pay', '/mail', '/keyed'):
        shop.send(path)
    queued, asked = shop.send('/queued').operation, shop.send('/approved').operation

    def show(id):
        return gate.operator(f'/api/operations/{id}').json()

    shop.operate('approve', asked, '--yes', '--fingerprint', show(asked)['fingerprint'])
    eventually(lambda: all('not_sent' in json.dumps(show(id)['attempts']) for id in (queued, asked)))
    shop.respond(201)
    eventually(lambda: show(queued)['state'] == show(asked)['state'] == 'completed')
    assert len(shop.api.seen('/queued')) == len(shop.api.seen('/approved')) == 1


def test_reload_keeps_the_pause_unless_it_turns_pausing_off(shop):
    gate = shop.start({'pause': False}, undeclared='deny', threads=1)
    assert not any(shop.is_paused('/keyed') for _ in range(5))
    for pause, expected in [(True, [False, False, False, True]), (True, [True]), (False, [False])]:
        read = f'/search/{next(shop.numbers)}'  # denied until the new file is in force
        shop.file['upstreams']['default'].update(pause=pause, reads=[f'POST {read}'])
        gate.reload(json.dumps(shop.file))
        eventually(lambda read=read: shop.send(read).status == 502)
        assert [shop.is_paused('/keyed') for _ in expected] == expected
    eventually(lambda: shop.metric('paused') == 0)


def test_health_check_keeps_the_base_path_and_host(shop):
    """With preserve_host, the upstream may serve only the client's host name."""
    gate = shop.start({'url': shop.api.url + '/v1', 'preserve_host': True})
    assert [shop.send().status for _ in range(4)] == [502, 502, 502, 503]
    shop.api.wait_seen('/v1')
    assert shop.api.last('/v1').get('Host') == shop.api.last('/v1/pay').get('Host')
    shop.file['upstreams']['default']['health'] = 'health'
    gate.write_config(json.dumps(shop.file))
    gate.signal_reload()
    gate.wait_log('health is not a valid path')


def test_operators_see_the_pause(shop, request):
    """In status, metrics, the log and notifications, where a pause that returns at once is the same one."""
    chat = Chat('slack')
    request.addfinalizer(chat.stop)
    gate = shop.start(**chat.settings(events=['pause']))
    shop.trip()
    assert [shop.metric(name) for name in ('paused', 'pauses_total', 'paused_requests_total')] == [1, 1, 1]
    assert 'writes to default' in shop.operate('status')
    assert json.loads(shop.operate('status', '--json'))['paused'][0]['health'] == 'failing'
    assert 'retry those that got not-sent' in gate.wait_log('upstream-paused')
    chat.messages()
    shop.recover()
    shop.api.plan('/pay', answer(201), *[answer(502)] * 3)
    with shop.clock.paused():
        assert [shop.send().status for _ in range(4)] == [201, 502, 502, 502]
    eventually(lambda: shop.send().status == 201)
    shop.clock.advance(3)
    assert [each.title for each in chat.messages(2)] == [
        'Writes to an upstream are paused', 'Writes to an upstream have resumed']
    assert 'paused' not in shop.operate('status', '--json')
    gate.wait_log('upstream-resumed')


def test_webhook_is_retried(shop, tmp_path):
    """It keeps its ID."""
    secret = tmp_path / 'secret'
    secret.touch(0o600)
    secret.write_text('whsec_' + 'c2VjcmV0' * 6)
    shop.api.plan('/hook', answer(500), answer(204))
    shop.start(notify={'url': shop.api.url + '/hook', 'secret_file': str(secret)})
    shop.trip()
    shop.api.wait_seen('/hook', 2)
    first, second = shop.api.seen('/hook')
    assert first.get('webhook-id') == second.get('webhook-id')
    assert (second.json()['type'], second.json()['data']['upstream']) == ('upstream.paused', 'default')


@pytest.mark.parametrize('name', [name for name, entrance in ENTRANCES.items() if 'headers' in entrance.features])
def test_every_entrance_pauses(name, tmp_path, clock, request):
    """The refusal is an error in the client's protocol, and a run reports it."""
    entrance = ENTRANCES[name](tmp_path, clock, {'pay': BY_INVOICE}, upstream={'pause': True, 'health': '/health'})
    request.addfinalizer(entrance.stop)
    entrance.start()
    job = Job(entrance, 'pay', '')
    for number in range(3):
        job.bank.will(LOST)
        job.request(1, invoice=f'lost-{number}')
    assert job.is_refused(None, 'paused').problem == 'not-sent'
    job.bank.always('/health', answer(404))
    job.bank.always('/mcp/health', answer(404))
    eventually(lambda: 'passing' in job.operate('status'))
    job.is_sent()
    runs = list(entrance.runs.values())
    entrance.end_clients()
    assert all('paused' in str(run.report) for run in runs)


def test_pause_does_not_keep_an_idle_gateway(tmp_path, clock, request):
    """Runs share it only while their gateway lives."""
    entrance = ENTRANCES['run'](tmp_path, clock, {'pay': BY_INVOICE}, upstream={'pause': True, 'health': '/health'})
    request.addfinalizer(entrance.stop)
    entrance.start()
    job = Job(entrance, 'pay', '')
    for number in range(3):
        job.bank.will(LOST)
        job.request(1, invoice=f'lost-{number}')
    entrance.end_clients()
    assert job.is_refused(None, 'paused').problem == 'not-sent'
    entrance.end_clients()
    eventually(lambda: clock.advance(10) or not (entrance.data / 'gate.sock').exists())
