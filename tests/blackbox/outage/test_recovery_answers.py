"""What the sender and the retries of an unknown version 2 write get, and when probes and resends are sent."""
import json
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from email.utils import formatdate

import pytest
from contract.test_outcomes import BY_INVOICE, LARGE, Write, document, probe
from harness.gate import config
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

PROBE = {**probe(), 'settle': '2m', 'every': '1m'}
KEY = {'header': 'X-Key', 'for': '1d'}
FIELDS = {'invoice': {'type': 'string', 'required': True}}
ACTIONS = {name: {'route': f'POST /{name}/{{case}}', **rules} for name, rules in {
    'plain': {'unique': BY_INVOICE},
    'queued': {'unique': BY_INVOICE, 'dispatch': 'outbox'},
    'probed': {'unique': BY_INVOICE, 'probe': PROBE},
    'keyed': {'fields': FIELDS, 'probe': PROBE},
    'quick': {'unique': BY_INVOICE, 'probe': {**PROBE, 'settle': '2s'}},
    'quick-keyed': {'fields': FIELDS, 'probe': {**PROBE, 'settle': '2s'}},
    'hasty': {'unique': BY_INVOICE, 'probe': {**PROBE, 'timeout': '100ms'}},
    'graphql': {'unique': BY_INVOICE, 'mutation': 'pay', 'probe': {
        **PROBE, 'found': {**PROBE['found'], 'body': {'data': {'pay': {'id': '{result/id}'}}}}}},
    'queued-probed': {'unique': BY_INVOICE, 'dispatch': 'outbox', 'probe': PROBE},
    'finished': {'unique': BY_INVOICE, 'probe': PROBE, 'finish': '10m'},
    'held': {'unique': {'per': 'content', 'hold': '10m'}},
    'limited': {'unique': BY_INVOICE, 'probe': PROBE},
    'both': {'unique': BY_INVOICE, 'probe': PROBE, 'downstream_key': KEY},
    'strict': {'unique': BY_INVOICE, 'succeeded_when': [{'status': 201}], 'downstream_key': KEY},
}.items()}


def settings(upstream, **options):
    file = config(upstream, version=2, actions=ACTIONS, limits={'max_response': '64KiB'})
    file['upstreams']['default'].update(pause=False, **options)
    return json.dumps(file)


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return settings(upstream)


@pytest.fixture
def write(gate, upstream, number):
    return Write(gate, upstream, number)


def down(status=503, retry_after=None):
    return answer(status, [('Retry-After', retry_after)] * bool(retry_after), b'down', works=False)


def hit(write):
    return {'id': f'pay-{write.number}', 'invoice': 'INV-7'}


def probes(write):
    return len(write.upstream.seen(write.search))


@pytest.mark.every_case
@pytest.mark.parametrize('action', ['probed', 'keyed', 'both'])
@pytest.mark.parametrize('fault', [drop(), answer(502)], ids=['lost', '502'])
def test_sender_gets_what_the_probe_finds(write, token, action, fault):
    # It is the write's first response, and no replay.
    write.plan(action, fault).find(hit(write))
    first = write.send(token=token)
    assert (first.status, first.json(), first.outcome, first.state) == (200, hit(write), 'created', 'completed')
    assert (write.send(token=token).body, write.count, probes(write)) == (first.body, 1, 1)


def test_mutation_gets_what_the_probe_finds(write):
    # The result has its alias.
    write.plan('graphql', drop()).find(hit(write))
    first = write.send(json={'query': 'mutation { paid: pay(invoice: "INV-7") { id } }'})
    assert first.json() == {'data': {'paid': {'id': hit(write)['id']}}}


def test_hanging_probe_does_not_keep_the_sender(write):
    # Its 504 asks for a retry, and for no operator.
    hold = Hold()
    write.upstream.plan(write.search, held(hold))
    first = write.plan('hasty', drop()).send()
    hold.release()
    assert first.status == 504 and b'operator' not in first.body


@pytest.mark.every_case
@pytest.mark.parametrize('action', ['probed', 'keyed'])
def test_refusal_gives_the_rest_of_settle(write, token, action):
    # The sender keeps the upstream's own response.
    write.plan(action, down()).find()
    first, retry = write.send(token=token), write.send(token=token)
    assert (first.status, first.body, first.get('Retry-After')) == (503, b'down', None)
    assert retry.status == 503 and 100 < int(retry.get('Retry-After')) <= 120
    assert b'operator' not in retry.body and write.count == 1


@pytest.mark.every_case
@pytest.mark.parametrize('action, fault, seconds', [
    ('probed', drop(), 120), ('keyed', drop(), 120), ('queued-probed', drop(), 120),
    ('finished', drop(), 120), ('held', drop(), 600)])
def test_first_wait_is_the_one_that_a_retry_hears(write, token, action, fault, seconds):
    # In the header, the JSON and the text. Under `finish` there is no header.
    write.plan(action, fault).find()
    options = {'token': token, 'headers': [('User-Agent', 'curl/8.0')]}
    for response in write.send(wait=5, **options), write.send(**options):
        wait = response.json()['retry']['after']
        assert seconds - 20 < wait <= seconds + 1
        assert response.get('Retry-After') == (None if action == 'finished' else str(wait))
        assert set(re.findall(r' in (\d+) s', response.json()['detail'])) <= {str(wait)}
    assert write.count == 1


@pytest.mark.parametrize('action', ['quick', 'strict'])
def test_first_wait_is_never_shortened(write, action):
    # An SDK's few retries would otherwise end within a brief outage.
    write.plan(action, drop()).find()
    assert write.send().get('Retry-After') == '5'


@pytest.mark.parametrize('agent, seconds', [('OpenAI/Python 1.99.0', 60), ('counterfoil/0.9.0', 5), ('curl/8.0', 120)])
def test_first_wait_is_one_that_the_client_can_use(write, token, agent, seconds):
    # An SDK ignores more than a minute, and its retry waits out the rest. Counterfoil's clients poll.
    write.plan('probed', drop()).find()
    first = write.gate.post(write.path, token, json={'invoice': 'INV-7'},
                            headers=[('Counterfoil-Key', write.key), ('User-Agent', agent)])
    assert first.get('Retry-After') == str(seconds)


def test_refusal_names_the_operator_without_recovery(write):
    # Waiting cannot help.
    write.plan('plain', down()).send()
    assert 'op resolve' in write.send(wait=60).json()['detail']


@pytest.mark.every_case
@pytest.mark.parametrize('action', ['quick', 'quick-keyed'])
def test_curl_finishes_after_one_503(write, token, action):
    # Its retry waits for the end of settle, and is then sent.
    write.plan(action, down()).find()
    subprocess.run(['curl', '-fs', '--noproxy', '*', '--retry', '1', '--json', '{"invoice": "INV-7"}',
                    '-H', f'Counterfoil-Key: {write.key}', '-H', f'Idempotency-Key: {token}',
                    f'http://127.0.0.1:{write.gate.port}{write.path}'], check=True, timeout=60)
    assert write.upstream.effects(write.path) == 1


@pytest.mark.every_case
@pytest.mark.parametrize('search', [document(200, False, data=[]), down()], ids=['empty', 'failing'])
def test_probe_does_not_delay_a_resend(write, search):
    # However many have failed, each retry resends under the same key.
    write.upstream.always(write.search, search)
    write.plan('both', *[down(502)] * 15)
    assert [write.send().status for _ in range(16)] == [502, *[503] * 14, 201]
    assert len({request.get('X-Key') for request in write.upstream.seen(write.path)}) == 1


@pytest.mark.every_case
@pytest.mark.parametrize('source', ['write', 'date', 'probe', 'resend', 'unconfirmed'])
def test_retry_after_stops_probes_and_resends(write, source):
    # A retry learns how long is left.
    wait = down(503, formatdate(time.time() + 300, usegmt=True) if source == 'date' else 300)
    responses = {'probe': [down()], 'resend': [down(), down(429, 300)], 'unconfirmed': [answer(200), wait]}
    write.plan('strict' if source == 'unconfirmed' else 'both', *responses.get(source, [wait])).find()
    if source == 'probe':
        write.upstream.plan(write.search, wait)
    retry = [write.send() for _ in range(4)][-1]
    expected = {'probe': (1, 1), 'resend': (2, 2), 'unconfirmed': (2, 0)}.get(source, (1, 0))
    assert (retry.status, (write.count, probes(write))) == (503, expected)
    assert 280 < int(retry.get('Retry-After')) <= 301


def test_retry_after_is_bounded_and_survives_a_crash(start_gate, upstream, number):
    # A restart makes every unknown write due.
    write = Write(start_gate(config=settings(upstream)), upstream, number).plan('both', down())
    upstream.always(write.search, down(429, 10 ** 30))
    write.send()
    write.gate.kill9()
    write.gate.start()
    assert 3500 < int(write.send().get('Retry-After')) <= 3600 and (write.count, probes(write)) == (1, 1)


def test_resend_follows_a_throttled_probe(write):
    # The retry waits for it.
    write.upstream.always(write.search, down(503, 1))
    write.plan('both', down()).send()
    assert write.send(wait=20).status == 201
    assert write.upstream.last(write.path).at - write.upstream.last(write.search).at > 0.99


def test_rate_limit_holds_only_its_accounts_probes(write):
    # The account's other writes do not ask again.
    write.upstream.always(write.search, down(429, 300))
    write.plan('limited', down(), down(), down())
    for invoice, account, count in [('a', 'shop', 1), ('b', 'shop', 1), ('c', 'other', 2)]:
        write.key = write.gate.key(account, 'bot')['key']
        assert (write.send(json={'invoice': invoice}).status, probes(write)) == (503, count)


@pytest.mark.every_case
@pytest.mark.parametrize('fault', [down(), down(503, 1)], ids=['awaited', 'due'])
def test_accounts_take_turns(start_gate, upstream, number, fault):
    # With room for one probe, the other account's comes right after the one that is running.
    gate, hold = start_gate(config=settings(upstream, max_connections=2)), Hold()
    busy, other = (Write(gate, upstream, number).plan('probed', *[fault] * 5) for _ in range(2))
    other.key = gate.key('other', 'bot')['key']
    upstream.plan(busy.search, held(hold, down()))
    busy.find()
    with ThreadPoolExecutor(9) as pool:
        for invoice in range(8):
            pool.submit(busy.send, json={'invoice': f'busy-{invoice}'})
        hold.wait_entered()
        upstream.wait_seen(busy.path, 8)
        pool.submit(other.send, json={'invoice': 'other'})
        eventually(lambda: busy.count == 9 and time.monotonic() > upstream.last(busy.path).at + 2.5)  # it is due
        hold.release()
    upstream.wait_seen(busy.search, 9)
    assert upstream.seen(busy.search)[1].target.endswith('=other')


@pytest.mark.every_case
@pytest.mark.parametrize('fault, status', [(drop(), 504), (down(502), 502)])
def test_requester_of_a_dispatched_write_is_its_sender(write, fault, status):
    # Only a retry gets the gateway's 503.
    assert [write.plan('queued', fault).send(wait=20).status, write.send().status] == [status, 503]


def test_oversized_429_is_relayed(write):
    # The write stays unsent, so its retry is sent.
    first = write.plan('plain', document(429, False, error=LARGE)).send()
    assert (first.status, first.json(), first.outcome) == (429, {'error': LARGE}, 'not_sent')
    assert write.send().status == 201
