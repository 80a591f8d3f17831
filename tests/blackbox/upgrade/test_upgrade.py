"""Data written by each released binary opens in this build, and no retried key executes again.

Each test unpacks the fixture made by record.py. The mock upstream starts empty, so every request it
counts was sent after the upgrade. The gateway's clock is set to just after the recording, so stored
keys and approval requests never age out.
"""
import json
import re
import shutil
import subprocess
import time

import pytest

from harness.audit_log import read_entries
from harness.chat import Chat
from harness.fault import Machine, needs_machine
from harness.gate import Gate, command
from harness.people import Person
from harness.rules import op_json, resolve, said
from harness.speakers import ALL
from harness.waiting import eventually

from .scenario import CALLERS, CONFIG, FIXTURES, call, send, start_upstream

pytestmark = needs_machine
DOWNTIME_SECONDS = 600


@pytest.fixture(params=FIXTURES)
def release(request):
    return request.param


@pytest.fixture
def recording(release, tmp_path):
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURES[release], '-C', tmp_path], check=True)
    shutil.copytree(tmp_path / 'data' / 'audit', tmp_path / 'released-audit')
    return json.loads((tmp_path / 'recording.json').read_text())


@pytest.fixture
def upstream():
    server = start_upstream()
    for who in [*CALLERS, 'journal']:
        server.always(f'/tickets/{who}', said({'id': f'ticket-{who}', 'name': who}, works=False))
    yield server
    server.stop()


@pytest.fixture
def gateway(recording, upstream, tmp_path):
    machine = Machine(tmp_path, tmp_path / 'data')
    machine.clock_ms = int(1000 * (recording['time'] + DOWNTIME_SECONDS - time.time()))
    upgraded = Gate(tmp_path, config=CONFIG, env=machine.env)
    try:
        yield upgraded.start()
    finally:
        upgraded.stop()


def wait_completed(gateway, stored):
    eventually(lambda: gateway.operator(f'/api/operations/{stored["id"]}').json()['state'] == 'completed', 60)


def assert_replayed(response, stored):
    assert (response.status, response.operation) == (stored['status'], stored['id']), response
    assert response.body.decode() == stored['body']


def names_sent(upstream, path):
    return sorted(seen.json()['name'] for seen in upstream.seen(path))


def test_released_operations_are_explained(gateway, recording):
    for who, stored in recording['responses'].items():
        for query in (who, f'{who}/payments'):      # the business key and the idempotency key
            found = {item['id']: item for item in op_json(gateway, 'explain', query)['operations']}
            assert found[stored['/payments']['id']]['forwarded'] == 1


@pytest.mark.every_case
@pytest.mark.parametrize('path', ['/plain', '/forms', '/payments', '/rejected'])
def test_a_finished_key_replays(gateway, upstream, recording, path):
    for who, stored in recording['responses'].items():
        assert_replayed(send(gateway, who, path), stored[path])
    assert upstream.effects(path) == 0


@pytest.mark.parametrize('release', ['4d10b92', 'a91b8186'])
def test_a_stored_operation_is_not_compared_by_its_headers(gateway, upstream, recording):
    for who, stored in recording['responses'].items():
        headers = {**CALLERS[who], 'X-Added-Later': '1'}
        assert_replayed(gateway.post('/plain', f'{who}/plain', headers=headers, json={'name': who}), stored['/plain'])
        response = gateway.get(f'/.counterfoil/operations/{stored["/plain"]["id"]}/response', headers=headers)
        assert_replayed(response, stored['/plain'])
    assert upstream.effects('/plain') == 0


def test_a_key_stored_without_its_tenant_header_is_not_sent_again(gateway, upstream):
    for who in CALLERS:
        assert send(gateway, who, '/tenants').outcome != 'created'
    assert upstream.effects('/tenants') == 0


@pytest.mark.every_case
@pytest.mark.parametrize('path', ['/running', '/deployments'])
def test_an_unknown_outcome_is_not_sent_again(gateway, upstream, path):
    for who in CALLERS:
        assert send(gateway, who, path).status == 503
    assert upstream.effects(path) == 0


def test_a_probe_resolves_an_unknown_outcome(gateway, upstream, recording):
    for who, stored in recording['responses'].items():
        wait_completed(gateway, stored['/tickets'])
        assert send(gateway, who, '/tickets').json()['id'] == f'ticket-{who}'
    assert upstream.effects('/tickets') == 0


def test_a_resend_keeps_its_upstream_key(gateway, upstream, recording):
    for who, stored in recording['responses'].items():
        send(gateway, who, '/transfers')
        wait_completed(gateway, stored['/transfers'])
    sent = [(seen.json()['name'], seen.get('Transfer-Key')) for seen in upstream.seen('/transfers')]
    assert sorted(sent) == sorted(recording['transfer_keys'].items())


def test_a_queued_request_is_sent_once(gateway, upstream, recording):
    for who, stored in recording['responses'].items():
        wait_completed(gateway, stored['/emails'])
        assert send(gateway, who, '/emails').outcome == 'replayed'
        sent, = [seen for seen in upstream.seen('/emails') if seen.json()['name'] == who]
        assert {name: sent.get(name) for name in CALLERS[who]} == CALLERS[who]


def test_an_approval_request_keeps_the_first_of_two_approvals(gateway, upstream, recording):
    second = Person(gateway)
    for who in CALLERS:
        send(gateway, who, '/wires')
    assert (len(second.waiting()), upstream.effects('/wires')) == (len(CALLERS), 0)
    for who, stored in recording['responses'].items():
        assert second.approve(stored['/wires']['id']).status == 200
        wait_completed(gateway, stored['/wires'])
        assert send(gateway, who, '/wires').outcome == 'replayed'
    assert names_sent(upstream, '/wires') == sorted(CALLERS)


def test_a_business_key_stays_taken(gateway, upstream, recording, release):
    for who, stored in recording['responses'].items():
        response = send(gateway, who, '/payments', key=f'new-{who}')
        # In 0.1.0 the stored response may belong to any caller of the empty account.
        if release == '4d10b92' and who in ('api-key', 'cookie'):
            assert (response.slug, response.operation) == ('other-caller', None)
        else:
            assert_replayed(response, stored['/payments'])
    assert upstream.effects('/payments') == 0


def test_a_lock_stays_held_until_its_holder_is_resolved(gateway, upstream, recording):
    for who in CALLERS:
        assert send(gateway, who, '/deployments', key=f'new-{who}').slug == 'lock-held'
    assert upstream.effects('/deployments') == 0
    for who, stored in recording['responses'].items():
        resolve(gateway, stored['/deployments']['id'], 'happened')
        assert send(gateway, who, '/deployments', key=f'new-{who}').outcome == 'created'
    assert names_sent(upstream, '/deployments') == sorted(CALLERS)


def assert_unknown_outcomes_are_reported(gateway, recording):
    """Each caller has an unknown deployment, which nothing reconciles."""
    def unreconciled():
        unknown = gateway.operator('/api/operations?state=unknown').json()['operations']
        return {operation['id'] for operation in unknown if not operation['due']}

    chat = Chat()
    try:
        gateway.reload(json.dumps({**json.loads(gateway.config_file.read_text()), **chat.settings(events=['unknown'])}))
        gateway.wait_log('"reloaded"')
        assert {stored['/deployments']['id'] for stored in recording['responses'].values()} <= unreconciled()
        eventually(lambda: sum(int(re.match(r'\d*', m.title)[0] or 1) for m in chat.messages()) == len(unreconciled()))
    finally:
        chat.stop()


def test_released_unknown_outcomes_are_reported(gateway, recording):
    assert_unknown_outcomes_are_reported(gateway, recording)


def test_a_budget_keeps_its_balance(gateway, upstream):
    for who in CALLERS:     # 60 of 100 were refunded before the upgrade
        assert send(gateway, who, '/refunds', key=f'over-{who}', amount=41).slug == 'budget-exceeded'
        assert send(gateway, who, '/refunds', key=f'rest-{who}', amount=40).outcome == 'created'
        assert send(gateway, who, '/refunds', key=f'more-{who}', amount=1).slug == 'budget-exceeded'
    assert names_sent(upstream, '/refunds') == sorted(CALLERS)


def test_the_audit_log_verifies_and_continues(gateway, tmp_path):
    released = tmp_path / 'released-audit'
    assert send(gateway, 'bearer', '/plain', key='new').outcome == 'created'
    gateway.terminate()
    assert gateway.wait_exit(60) == 0
    key = (gateway.data / 'keys' / 'audit.vkey').read_text().strip()
    for arguments in ([released], ['--state', gateway.data, '--since', released / 'checkpoint']):
        done = command('audit', 'verify', *arguments, '--vkey', key)
        assert done.returncode == 0, done.stdout + done.stderr
    before, after = read_entries(released), read_entries(gateway.data / 'audit')
    assert 0 < len(before) < len(after) and after[:len(before)] == before


@pytest.mark.parametrize('client', ALL, ids=repr)
def test_a_client_resumes_from_the_journal(gateway, upstream, recording, tmp_path, client):
    for path, before in recording['journal'].items():
        is_resolvable = path != '/deployments'
        result = call(client, gateway, tmp_path / 'journal.db', path, wait=30 if is_resolvable else 0)
        assert (result['token'], result['state']) == (before['token'], 'done' if is_resolvable else 'unknown')
        assert names_sent(upstream, path).count('journal') == (1 if path == '/emails' else 0)
