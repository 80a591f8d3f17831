"""The files of the guides to approvals, jobs, lost responses and OpenAPI do what those pages say."""
import hmac
import json
import re
import time

import pytest
import yaml

from harness.gate import BINARY, ROOT, command
from harness.people import Person
from harness.rules import MEDIA, said
from harness.upstream import Upstream, answer, behaviour, drop
from harness.waiting import eventually
from harness.walk import blocks, section, walk

GUIDES = ROOT / 'docs' / 'guide'
SECRET = 'whsec_' + 'QUJD' * 8


@pytest.fixture
def upstream():
    """One for each test, because the pages fix the paths."""
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture
def serve(start_gate, upstream, tmp_path):
    """serve(page): a gateway with the page's file, and a function that posts to it with an API key."""
    (tmp_path / 'webhook.secret').touch(0o600)
    (tmp_path / 'webhook.secret').write_text(SECRET)

    def start(page):
        [(_, text)] = blocks((GUIDES / page).read_text(), 'config')
        text = text.replace('https://api.example.test', upstream.url)
        gate = start_gate(None, text.replace('/etc/counterfoil', str(tmp_path)))
        headers = {'Counterfoil-Key': gate.key(account='acme')['key']}
        return gate, lambda path, key=None, **body: gate.post(path, key, json=body, headers=headers)
    return start


def example(name, upstream):
    text = (ROOT / 'examples' / f'{name}.yaml').read_text()
    text = re.sub(r'http://127\.0\.0\.1:\d+', upstream.url, text)
    text = text.replace('{profile: stripe}', f'{{url: "{upstream.url}", profile: stripe}}')
    assert upstream.url in text
    return text


def test_a_job_is_sent_again_only_after_it_fails(serve, upstream):
    _, post = serve('asynchronous.md')
    path = '/v1/deployments'
    upstream.plan(path, *(answer(202, [*MEDIA, ('Location', f'{path}/{job}')], b'{"status": "running"}')
                          for job in (7, 8)))
    upstream.always(f'{path}/7', said({'status': 'running'}))
    upstream.always(f'{path}/8', said({'status': 'succeeded'}))
    for _ in range(2):
        response = post(path, release_id='r1')
        assert (response.status, response.state, upstream.effects(path)) == (202, 'running', 1)
    upstream.always(f'{path}/7', said({'status': 'failed'}))
    eventually(lambda: post(path, release_id='r1').state == 'completed')
    assert (post(path, release_id='r1').status, upstream.effects(path)) == (202, 2)


def test_mail_and_webhook_are_delivered_once(serve, upstream, token):
    gate, post = serve('asynchronous.md')
    assert post('/send', token, to='ops').status == 202
    eventually(lambda: post('/send', token, to='ops').state == 'completed')
    event, now = b'{"id": "evt_1"}', int(time.time())
    signature = hmac.digest(SECRET.encode(), b'%d.%s' % (now, event), 'sha256').hex()
    headers = [*MEDIA, ('Stripe-Signature', f't={now},v1={signature}')]
    assert [gate.post('/v1/events', body=event, headers=headers).outcome for _ in range(2)] == ['created', 'replayed']
    assert (upstream.effects('/send'), upstream.effects('/v1/events')) == (1, 1)


def assert_resent_with_one_key(upstream, path, send):
    upstream.plan(path, drop())
    eventually(lambda: send().status == 201)
    lost, resent = upstream.seen(path)
    assert lost.get('Idempotency-Key') == resent.get('Idempotency-Key') is not None


def test_recovery_by_upstream_idempotency_key(serve, upstream, token):
    _, post = serve('reconciliation.md')
    assert_resent_with_one_key(upstream, '/v1/refunds', lambda: post('/v1/refunds', token, amount=1))


@pytest.mark.parametrize('profile', ['adyen', 'stripe'])
def test_a_profile_resends_any_declared_post(start_gate, upstream, token, profile):
    gate = start_gate(None, json.dumps({
        'version': 2, 'accounts': {'from': 'credential'}, 'actions': {'own': {'route': 'POST /v1/customers'}},
        'upstreams': {'default': {'url': upstream.url, 'profile': profile}}}))
    assert_resent_with_one_key(upstream, '/v1/customers', lambda: gate.post('/v1/customers', token))


@pytest.mark.parametrize('path', ['/v1/payments', '/v1/issues'])
def test_recovery_by_probe_and_scan(serve, upstream, token, path):
    def search(exchange):
        items = [{'id': 7, **upstream.seen(path)[0].json()}]
        said({'data': items} if path == '/v1/payments' else items)(exchange)

    _, post = serve('reconciliation.md')
    upstream.plan(path, drop())
    upstream.always(path, behaviour(search, works=False))
    response = post(path, token, invoice_id='INV-1')
    assert (response.status, response.json()['id']) == (201, 7)
    assert [seen.method for seen in upstream.seen(path)].count('POST') == 1


@pytest.mark.every_case
@pytest.mark.parametrize('more, listed, verdict', [
    ({}, 'pay_1', 'found'), ({}, 'pay_0', 'inconclusive'), ({'per': 'task'}, 'pay_1', 'inconclusive')])
def test_a_probe_is_tested_on_a_completed_write(start_gate, upstream, more, listed, verdict):
    # Shows that the response's ID is enough, except where this search could not recover a lost response.
    [(_, text)] = blocks((GUIDES / 'reconciliation.md').read_text(), 'config')
    settings = yaml.safe_load(text.replace('https://api.example.test', upstream.url))
    settings['actions']['payments.create']['unique'] |= more
    gate = start_gate(None, json.dumps(settings))
    upstream.plan('/v1/payments', said({'id': 'pay_1'}), said({'data': [{'id': listed, 'invoice_id': 'INV-1'}]}))
    paid = gate.post('/v1/payments', json={'invoice_id': 'INV-1'},
                     headers={'Counterfoil-Key': gate.key(account='acme')['key'], 'Counterfoil-Task': 'A'})
    probed = command('op', 'probe', paid.operation, '--json', '--data', gate.data)
    assert (json.loads(probed.stdout)['verdict'], probed.returncode == 0) == (verdict, verdict == 'found')


def pay(gate, amount):
    payment = {'invoice_id': 'INV-1', 'amount': amount, 'currency': 'EUR'}
    return gate.post('/v1/payments', json=payment,
                     headers={'Prefer': 'wait=0', 'Counterfoil-Key': gate.key('shop', 'bot')['key']})


def test_a_denial_blocks_only_the_same_payment(start_gate, upstream):
    gate = start_gate(None, example('approvals', upstream))
    first = pay(gate, 49)
    assert (first.status, first.slug, pay(gate, 490).slug) == (503, 'approval-pending', 'request-differs')
    Person(gate).deny(first.get('Operation-Id'))
    assert (pay(gate, 49).slug, pay(gate, 490).slug) == ('approval-denied', 'approval-pending')
    assert upstream.effects() == 0


def test_the_retry_of_an_expired_payment_asks_again(start_gate, upstream):
    gate = start_gate(None, example('approvals', upstream).replace('class: payment', 'expires: 1s', 1))
    first = pay(gate, 49).get('Operation-Id')
    eventually(lambda: (retry := pay(gate, 49)).slug == 'approval-pending' and retry.get('Operation-Id') != first)
    assert upstream.effects() == 0


def test_an_imported_file(start_gate, upstream, tmp_path, token):
    (tmp_path / 'counterfoil').symlink_to(BINARY)
    (tmp_path / 'api.json').write_text(json.dumps({'openapi': '3.0.0', 'servers': [{'url': upstream.url}], 'paths': {
        '/v1/payments': {'post': {}}, '/users': {'post': {}}}}))
    assert walk(section((GUIDES / 'actions.md').read_text(), 'Import from OpenAPI'), str, tmp_path) == 1
    gate = start_gate(None, (tmp_path / 'imported.yaml').read_text())
    headers = {'Counterfoil-Key': gate.key(account='acme')['key']}
    writes = [('/v1/payments', 'first'), ('/v1/payments', 'second'), ('/users', token), ('/users', token)]
    for path, key in writes:
        assert gate.post(path, key, json={'invoice_id': 'INV-1'}, headers=headers).status == 201
    assert upstream.effects() == 2


@pytest.mark.every_case
@pytest.mark.parametrize('name', ['actions', 'approvals', 'audit', 'deployments', 'gitea', 'payments', 'stripe',
                                  'tickets'])
def test_an_example_sends_no_write_unprotected(start_gate, upstream, token, name):
    text = example(name, upstream)
    gate = start_gate(None, text)
    headers = {'Counterfoil-Key': gate.key('shop', 'bot')['key']} if '\naccounts: {from: key}' in text else {}
    assert gate.post('/elsewhere', token, headers=headers).slug == 'undeclared'
    assert upstream.seen() == []
