"""How a response or a probe decides the outcome of a version 2 write, and what its sender gets."""
import json
import time

import pytest
from harness.gate import config
from harness.upstream import answer, chunks, drop
from harness.waiting import eventually

BY_INVOICE = {'by': ['invoice']}
PAID = [{'status': 201, 'at': '/state', 'is': 'paid'}, {'status': 302, 'header': 'Location', 'contains': '/paid'}]
LARGE = 'x' * 200_000
FORM = ('Content-Type', 'application/x-www-form-urlencoded')
MULTIPART = ('Content-Type', 'multipart/form-data; boundary=b')


def probe(query='invoice={invoice}'):
    return {'get': '/found/{case}?' + query, 'found': {'status': 200, 'at': '/data/0'},
            'absent': {'status': 200, 'empty': '/data'}, 'settle': '1ms'}


ACTIONS = {name: {'route': f'POST /{name}/{{case}}', **rules} for name, rules in {
    'plain': {'unique': BY_INVOICE},
    'task': {'unique': {'per': 'task'}},
    'strict': {'unique': BY_INVOICE, 'succeeded_when': PAID, 'failed_when': [{'at': '/state', 'is': 'declined'}]},
    'status': {'unique': BY_INVOICE, 'succeeded_when': [{'status': 201}]},
    'keyed': {'succeeded_when': PAID},
    'queued': {'unique': BY_INVOICE, 'dispatch': 'outbox'},
    'job': {'unique': BY_INVOICE, 'succeeded_when': [{'at': '/id'}],
            'job': {'get': '/found/{case}', 'state': '/state', 'completed': ['paid'], 'failed': ['declined']}},
    'checked': {'unique': BY_INVOICE, 'succeeded_when': PAID, 'probe': probe()},
    'resent': {'unique': BY_INVOICE, 'succeeded_when': PAID, 'probe': probe(),
               'downstream_key': {'header': 'X-Key', 'for': '1d'}},
    'probed': {'unique': {**BY_INVOICE, 'scope': 'account'}, 'probe': probe()},
    'listed': {'unique': {**BY_INVOICE, 'scope': 'account'}, 'probe': probe('all=1')},
    'header': {'unique': {'by': ['header:X-Invoice']}, 'probe': probe('invoice={header:X-Invoice}')},
    'mail': {'unique': {'per': 'task', **BY_INVOICE}, 'probe': probe()},
    'marked': {'unique': {'per': 'task'}, 'probe': probe('key={downstream_key}'),
               'downstream_key': {'header': 'X-Key', 'for': '1s'}},
}.items()}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return json.dumps(config({'url': upstream.url, 'pause': False}, version=2, actions=ACTIONS,
                             limits={'max_response': '64KiB'}, tokens={'max_wait': '1s'}))


def document(status, works=True, **fields):
    return answer(status, [('Content-Type', 'application/json')], json.dumps(fields).encode(), works)


class Write:
    """One business key of an action."""

    def __init__(self, gate, upstream, number):
        self.gate, self.upstream, self.number = gate, upstream, number
        self.key = gate.key('shop', 'bot')['key']
        self.search, self.path = f'/found/{number}', None

    def plan(self, action, *responses):
        self.path = f'/{action}/{self.number}'
        self.upstream.plan(self.path, *responses)
        return self

    def find(self, *hits):
        self.upstream.always(self.search, document(200, works=False, data=hits))

    def send(self, query='', headers=(), wait=0, **options):
        if 'body' not in options:
            options.setdefault('json', {'invoice': 'INV-7'})
        return self.gate.post(self.path + query, **options, headers=[
            ('Counterfoil-Key', self.key), ('Counterfoil-Task', 'billing'), ('Prefer', f'wait={wait}'), *headers])

    def stored(self, response):
        return self.gate.operator(f'/api/operations/{response.operation}').json()

    def assert_stays_unknown(self, first, why):
        eventually(lambda: self.send().status != 503 or why in json.dumps(self.stored(first)['attempts']))
        eventually(lambda: self.stored(first)['state'] == 'unknown')  # a resend may be in flight

    @property
    def count(self):
        return len(self.upstream.seen(self.path))


@pytest.fixture
def write(gate, upstream, number):
    return Write(gate, upstream, number)


@pytest.mark.every_case
@pytest.mark.parametrize('action, status, body, state', [
    ('plain', 200, {'ok': False}, 'unknown'),
    ('plain', 202, {'success': False}, 'unknown'),
    ('plain', 400, {'ok': False}, 'failed'),
    ('plain', 200, {'jsonrpc': '2.0', 'id': 1, 'error': {'code': 5}}, 'unknown'),
    ('plain', 500, {'error': 'down'}, 'unknown'),
    ('plain', 500, {'error': LARGE}, 'unknown'),
    ('plain', 301, '/moved', 'failed'),
    ('task', 302, '/login', 'unknown'),
    ('task', 499, {}, 'unknown'),
    ('strict', 201, {'state': 'paid'}, 'completed'),
    ('strict', 201, {'state': 'paid', 'success': False}, 'completed'),
    ('strict', 200, {'state': 'paid'}, 'unknown'),
    ('strict', 201, {'state': 'pending'}, 'unknown'),
    ('strict', 201, {'state': 'paid', 'more': LARGE}, 'unknown'),
    ('strict', 201, '<html>', 'unknown'),
    ('strict', 201, {'state': 'declined'}, 'failed'),
    ('strict', 400, {'state': 'paid'}, 'failed'),
    ('strict', 307, '/moved', 'failed'),
    ('strict', 302, '/login', 'unknown'),
    ('strict', 302, '/paid/7', 'completed'),
    ('strict', 303, '/payments/7', 'unknown'),
    ('status', 201, '<html>', 'completed'),
    ('status', 201, {'ok': False}, 'unknown'),
    ('job', 202, {'id': 7, 'state': 'open'}, 'running'),
    ('job', 202, {'state': 'open'}, 'unknown'),
])
def test_response_decides(write, action, status, body, state):
    # The sender gets the upstream's response. A retry is replayed, sent, or gets the gateway's own 503.
    if isinstance(body, dict):
        write.plan(action, document(status, **body))
        body = json.dumps(body)
    else:
        write.plan(action, answer(status, [('Location', body)] * (status > 300), body.encode()))
    first, retry = write.send(), write.send()
    assert (first.status, first.body.decode(), first.state) == (status, body, state)
    assert write.count == 1 + (state == 'failed')
    if state == 'unknown':
        assert (first.outcome, retry.status, retry.slug) == ('unknown', 503, 'outcome-unknown')
    elif state != 'failed':
        assert (retry.status, retry.body, retry.outcome) == (status, first.body, 'replayed')


def test_keyed_write_misses_its_condition(write, token):
    # succeeded_when needs no business key.
    first = write.plan('keyed', document(200, state='pending')).send(token=token)
    assert (first.status, first.json(), first.state) == (200, {'state': 'pending'}, 'unknown')
    assert (write.send(token=token).slug, write.count) == ('outcome-unknown', 1)


@pytest.mark.every_case
@pytest.mark.parametrize('action, state', [('strict', 'unknown'), ('status', 'completed')])
@pytest.mark.parametrize('count', [2, 200])
def test_stream(write, action, state, count):
    # An event stream reaches its sender whole, and can satisfy only a status or a header.
    events = [b'data: ' + b'x' * 1000 + b'\n\n'] * count
    write.plan(action, chunks(*events, status=201, headers=[('Content-Type', 'text/event-stream')]))
    first = write.send()
    assert (first.body, write.stored(first)['state']) == (b''.join(events), state)


def test_lost_response(write):
    # Only the sender gets 504.
    write.plan('plain', drop())
    assert (write.send().status, write.send().status, write.count) == (504, 503, 1)


def test_dispatcher_reads_errors_in_the_body(write):
    # A response means the same on the background thread.
    first = write.plan('queued', document(200, ok=False)).send()
    eventually(lambda: write.stored(first)['state'] == 'unknown')


@pytest.mark.every_case
@pytest.mark.parametrize('action', ['checked', 'resent'])
def test_unconfirmed_write_is_never_absent(write, gate, upstream, action):
    # An empty search proves nothing, after a restart and after a lost resend. A matching hit still counts.
    write.find()
    upstream.always(write.plan(action, document(200, state='pending')).path, drop(works=False))
    first = write.send()
    assert write.send().status == 503
    gate.kill9()
    gate.restart()
    write.assert_stays_unknown(first, 'may still take effect')
    eventually(lambda: 'succeeded_when' in (write.stored(first)['reason'] or ''))
    write.find({'id': 'p1', 'invoice': 'INV-7', 'state': 'pending'})
    write.assert_stays_unknown(first, 'result does not match succeeded_when')
    write.find({'id': 'p1', 'invoice': 'INV-7', 'state': 'paid'})
    eventually(lambda: write.send().outcome == 'replayed')
    assert action == 'resent' or write.count == 1


def test_lost_write_is_proved_absent(write):
    # Without a response, succeeded_when does not stop a probe.
    write.find()
    write.plan('checked', drop(works=False), document(201, state='paid')).send()
    eventually(lambda: write.send().status == 201)
    assert write.count == 2


@pytest.mark.every_case
@pytest.mark.parametrize('action, name', [('probed', 'id'), ('probed', 'receipt'), ('listed', 'id')])
def test_hit_is_an_earlier_result(write, gate, action, name):
    # Another account's payment is not this one, even if it has no reference.
    payment = {name: 'p1', 'invoice': 'INV-7'}
    write.find(payment)
    assert write.plan(action, document(201, **payment), drop()).send().status == 201
    write.key = gate.key('other', 'bot')['key']
    write.assert_stays_unknown(write.send(), 'another operation')
    if name == 'id':
        write.find({**payment, 'id': 'p2'})
        eventually(lambda: write.send().json().get('id') == 'p2')
    assert write.count == 2


def test_hit_is_older(write):
    # The business key does not outweigh a date before the write.
    old = {'id': 'p1', 'invoice': 'INV-7', 'created': int(time.time()) - 3600}
    write.find(old)
    write.assert_stays_unknown(write.plan('probed', drop()).send(), 'older than')
    write.find(old, {**old, 'id': 'p2', 'created': int(time.time())})
    eventually(lambda: write.send().json().get('id') == 'p2')


def test_fields_do_not_identify_a_task(write):
    # Another task may have sent the same.
    write.find({'id': 'm1', 'invoice': 'INV-7'})
    write.assert_stays_unknown(write.plan('mail', drop()).send(), 'another task')


def test_downstream_key_identifies_a_task(write, upstream):
    # Of two equal results, the one with the operation's key counts.
    other = {'id': 'm1', 'invoice': 'INV-7'}
    write.find(other)
    write.plan('marked', drop()).send()
    write.find(other, {**other, 'id': 'm2', 'key': upstream.last(write.path).get('X-Key')})
    eventually(lambda: write.send().json().get('id') == 'm2')
    assert write.count == 1


@pytest.mark.every_case
@pytest.mark.parametrize('action, options', [
    ('probed', {'json': {'invoice': 'A&7'}}),
    ('probed', {'json': {'jsonrpc': '2.0', 'id': 1, 'method': 'pay', 'params': {'invoice': 'A&7'}}}),
    ('probed', {'query': '?invoice=A%267', 'json': {'to': 'Ada Lovelace'}}),
    ('probed', {'body': b'invoice=A%267', 'headers': [FORM]}),
    ('probed', {'body': b'--b\r\nContent-Disposition: form-data; name="invoice"\r\n\r\nA&7\r\n--b--\r\n',
                'headers': [MULTIPART]}),
    ('header', {'json': {'to': 'Ada Lovelace'}, 'headers': [('X-Invoice', 'A&7')]}),
])
def test_probe_by_any_part(write, upstream, action, options):
    # The probe searches for the value wherever the request has it, and rejects another invoice.
    write.find({'id': 'p1', 'invoice': 'B-8', 'to': 'Ada Lovelace'})
    write.plan(action, drop()).send(**options)
    assert write.send(**options).status == 503
    assert upstream.last(write.search).target.endswith('?invoice=A%267')
    write.find({'id': 'p2', 'invoice': 'A&7'})
    eventually(lambda: write.send(**options).outcome == 'replayed')
    assert write.count == 1


def test_no_search_for_several_values(write, upstream):
    # The upstream knows no such text, so its empty result would allow a second write.
    options = {'json': {'invoice': ['A', 'B']}}
    write.find()
    write.plan('probed', drop()).send(**options)
    assert (write.send(**options).status, write.count, upstream.seen(write.search)) == (503, 1, [])
    assert (write.send(json={'invoice': 'A'}, query='?invoice=B').status, write.count) == (400, 1)
