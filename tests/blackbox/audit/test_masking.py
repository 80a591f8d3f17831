"""A secret in a path or summary reaches the upstream, and no log or view."""
import contextlib
import json
import sqlite3

import pytest

from audit.test_audit import vkey
from harness.gate import command, config
from harness.postgres import ON_POSTGRES
from harness.rules import said
from harness.upstream import answer, drop
from harness.waiting import eventually

SECRET = 'a1B2c3D4e5F6g7H8i9J0k1L2'
TOKEN = 'ghp_0123456789abcdefghij'
COMMIT = '0123456789abcdef0123456789abcdef01234567'
ORDER = '2NkQ7vTz4LmX9cRb1YsWd8HfPaE'
HOOK = f'/services/T0001/B0001/{SECRET}'
SHOWN = '/services/T0001/B0001/••••'
FIELDS = {name: {'type': 'string'} for name in ('body', 'commit', 'password')}
BODY = {'body': f'use {TOKEN} here', 'commit': COMMIT, 'password': 'hunter-two'}


@pytest.fixture
def gateway(start_gate, upstream):
    upstream.forget()
    action = {'summary': 'Post {body} at {commit} to {hook}', 'fields': FIELDS}
    return start_gate(config=config(upstream, audit={'checkpoint_interval': '100ms'}, actions={
        'post': {'route': 'POST /services/{team}/{bot}/{hook}', **action},
        'ask': {'route': 'PUT /services/{team}/{bot}/{hook}', **action, 'approval': {'when': 'always'}},
        'refund': {'route': 'POST /orders/{order}/refunds', 'summary': 'Refund {order}', 'unique': {'by': ['order']},
                   'response': {'resource': '/url'}},
        'void': {'route': 'PUT /orders/{order}/{code}', 'summary': 'Void {order}', 'approval': {'when': 'always'}},
        'literal': {'route': f'POST /in/{SECRET}/{{order}}'},
        'any': {'route': 'POST /any/{kind}/{id}'},
        'redeem': {'route': 'POST /gifts/{token}/use', 'fields': FIELDS},
        'cancel': {'route': 'PUT /gifts/{token}/use', 'fields': FIELDS, 'approval': {'when': 'always'}}}))


def ask(gateway, *arguments):
    ran = command(*arguments, '--data', gateway.data)
    assert ran.returncode == 0, ran.stderr
    return ran.stdout


@pytest.mark.idempotency_keys
def test_every_copy_is_masked_and_the_original_is_matched(gateway, upstream):
    upstream.plan(HOOK, answer(201, headers=[('Location', HOOK + '/1')], body=b'{}'))
    first, again = (gateway.post(HOOK, 'k', json=BODY) for _ in range(2))
    assert (first.status, again.outcome, upstream.effects(HOOK)) == (201, 'replayed', 1)
    assert gateway.post(HOOK[:-1] + '3', 'k', json=BODY).status == 422
    upstream.plan('/hooks/' + SECRET, drop())
    lost = gateway.post('/hooks/' + SECRET, 'lost', json={})
    gateway.get(HOOK)
    gateway.get('/commits/' + COMMIT)
    gateway.wait_log('/commits/' + COMMIT)

    def proof():
        return gateway.operator(f'/api/audit?operation={first.operation}&evidence=true').body.decode()

    eventually(lambda: '"salt"' in proof())
    copies = ['\n'.join(gateway.log), proof(), ask(gateway, 'op', 'list'), ask(gateway, 'op', 'list', '--json'),
              gateway.operator('/api/audit').body.decode(),
              *(ask(gateway, 'op', verb, each.operation) for verb in ('show', 'explain') for each in (first, lost))]
    for copy in copies:
        assert not [secret for secret in (SECRET[:-1], TOKEN, 'hunter-two') if secret in copy], copy
    shown = json.loads(ask(gateway, 'op', 'show', first.operation, '--json'))
    assert shown['path'] == SHOWN and shown['summary'] == {
        'text': f'Post “use •••• here” at “{COMMIT}” to “••••”',
        'fields': {'body': 'use •••• here', 'commit': COMMIT, 'password': '••••'}}
    gateway.terminate()
    assert gateway.wait_exit() == 0
    verified = command('audit', 'verify', '--vkey', vkey(gateway), '--state', gateway.data)
    assert verified.returncode == 0, verified
    assert SHOWN.replace('•', '*') in copies[0] and SHOWN in copies[1] and COMMIT in copies[1]


def test_an_approval_masks_the_path_and_sends_the_original(gateway, upstream):
    since = upstream.mark()
    held = gateway.request('PUT', HOOK, token='k', json={**BODY, 'body': 'hello'})
    view = gateway.operator(f'/api/approvals/{held.operation}').json()
    assert view['sent']['target'] == SHOWN and view['destination']['url'].endswith(SHOWN)
    assert SECRET not in json.dumps(view)
    ask(gateway, 'approve', held.operation, '--yes', '--fingerprint', view['fingerprint'])
    gateway.wait_state(held.operation, 'completed')
    assert upstream.effects(HOOK, since) == 1


def test_a_secret_that_only_its_route_identifies(gateway, upstream):
    """Also in a refusal, a read and an approval."""
    path, since = '/gifts/open-sesame/use', upstream.mark()
    first, again, other = (gateway.post(each, 'k', json={}) for each in (path, path, '/gifts/open-sesame2/use'))
    assert (first.status, again.outcome, other.status) == (201, 'replayed', 422)
    assert gateway.post(path, 'invalid', json={'body': 1}).status == 422
    held = gateway.request('PUT', path + '?', token='asked', json={})
    view = gateway.operator(f'/api/approvals/{held.operation}').json()
    ask(gateway, 'approve', held.operation, '--yes', '--fingerprint', view['fingerprint'])
    gateway.wait_state(held.operation, 'completed')
    assert [seen.method for seen in upstream.seen(since=since) if seen.path == path] == ['POST', 'PUT']
    gateway.get(path)
    gateway.get('/last')
    gateway.wait_log('/last')
    copies = ['\n'.join(gateway.log), json.dumps(view), ask(gateway, 'op', 'list', '--json'),
              ask(gateway, 'op', 'show', first.operation)]
    key = vkey(gateway)
    gateway.terminate()
    assert gateway.wait_exit() == 0
    copies.append(ask(gateway, 'audit', 'show', '--json'))
    assert '/gifts/****/use' in copies[0] and '/gifts/••••/use' in copies[-1]
    assert not [copy for copy in copies if 'sesame' in copy]
    assert command('audit', 'verify', '--vkey', key, '--state', gateway.data).returncode == 0


def test_a_declared_parameter_that_looks_random_is_masked_and_found(gateway, upstream):
    path, masked = f'/orders/{ORDER}/refunds', '/orders/••••/refunds'
    upstream.plan(path, said({'url': path + '/1'}))
    first, again = (gateway.post(path, 'k', json={}) for _ in range(2))
    assert (again.outcome, upstream.effects(path)) == ('replayed', 1)
    assert gateway.get(f'/.counterfoil/operations/{first.operation}').json()['path'] == masked
    shown = json.loads(ask(gateway, 'op', 'show', first.operation, '--json'))
    assert (shown['path'], shown['resource']) == (masked, masked + '/1')
    assert shown['summary'] == {'text': 'Refund “••••”', 'fields': {}, 'business_key': ['••••']}
    assert first.operation in ask(gateway, 'op', 'list', '--business-key', ORDER, '--json')
    eventually(lambda: b'"salt"' in gateway.operator(f'/api/audit?operation={first.operation}&evidence=true').body)
    key = vkey(gateway)
    gateway.terminate()
    assert gateway.wait_exit() == 0
    entries = [line for line in ask(gateway, 'audit', 'show').splitlines() if first.operation in line]
    assert len(entries) >= 3 and all(masked in entry.split() for entry in entries)
    assert command('audit', 'verify', '--vkey', key, '--state', gateway.data).returncode == 0


@pytest.mark.skipif(ON_POSTGRES, reason='edits the SQLite file')
def test_a_parameter_that_an_earlier_release_showed_is_masked(gateway, start_gate, upstream):
    path = f'/orders/{ORDER}/refunds'
    operation = gateway.post(path, 'k', json={}).operation
    gateway.terminate()
    assert gateway.wait_exit() == 0
    with contextlib.closing(sqlite3.connect(gateway.data / 'counterfoil.db')) as db, db:
        db.execute('UPDATE operation SET path = ?', [path])  # it stored the path in clear
        db.execute('UPDATE operation SET origin_flags = origin_flags | 512')  # it marked the second segment as an ID
    actions = {'refund': {'route': 'POST /orders/{order}/refunds', 'unique': {'by': ['order']}}}
    gateway = start_gate(config=config(upstream, actions=actions), data=gateway.data)
    assert gateway.get(f'/.counterfoil/operations/{operation}').json()['path'] == '/orders/••••/refunds'
    assert ORDER not in ask(gateway, 'op', 'list', '--json')


def test_a_route_does_not_reveal_a_secret(gateway):
    paths = {f'/in/{SECRET}/{ORDER}': '/in/••••/••••', f'/any/hooks/{SECRET}': '/any/hooks/••••',
             f'/any/{ORDER}/{TOKEN}': '/any/••••/••••', f'/any/bot1:{SECRET}/send': '/any/••••/send'}
    for number, (path, shown) in enumerate(paths.items()):
        operation = gateway.post(path, f'k{number}', json={}).operation
        assert gateway.get(f'/.counterfoil/operations/{operation}').json()['path'] == shown
    held = gateway.request('PUT', f'/orders/{ORDER}/{SECRET}', token='asked', json={})
    view = gateway.operator(f'/api/approvals/{held.operation}').json()
    assert (view['sent']['target'], view['summary']) == ('/orders/••••/••••', 'Void “••••”')
    assert view['destination']['url'].endswith(view['sent']['target']) and SECRET not in json.dumps(view)


@pytest.mark.idempotency_keys
def test_the_path_of_an_undeclared_write_is_masked(start_gate, upstream):
    gateway = start_gate(config=config(upstream, undeclared='keyed'))
    operation = gateway.post(f'/undeclared/{SECRET}?', 'k', json={}).operation
    assert gateway.operation(operation)['path'] == '/undeclared/••••'
