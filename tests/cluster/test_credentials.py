"""API keys, secrets, sessions and vault keys. A change holds everywhere once it is acknowledged."""
import contextlib
import http.client
import json
import re

from gateways import WAIT, assert_shared, cli, paused
from harness.gate import command
from harness.postgres import run, write_key
from harness.rules import at_once
from harness.upstream import Hold, echo, held
from harness.waiting import WAIT_SECONDS, eventually

KEYS = {'from': 'key'}


def listed(gateway):
    return {key['id']: key for key in gateway.operator('/api/keys').json()['keys']}


def sign_in(gateway, **credential):
    return gateway.admin('/api/session', 'POST', [('Content-Type', 'application/json')],
                         json.dumps(credential).encode())


def cookie(response):
    return [('Cookie', response.one('Set-Cookie').split(';')[0])]


def test_key_changes_apply_at_once(pair, upstream):
    a, b = pair(accounts=KEYS)
    for n in range(3):
        key = a.key('acme', 'agent')
        account = 'Bearer ' + key['key']
        assert b.post('/write', f'key{n}', account=account).status == 201
        a.revoke(key['id'])
        assert b.post('/write', f'key{n}', account=account).status == b.get('/read', account=account).status == 401
        assert b.operator(f'/api/keys/{key["id"]}', 'DELETE').status == 200
        assert listed(a) == {}
    assert len(upstream.seen()) == 3


def test_revocation_ends_a_wait_elsewhere(pair, upstream, background):
    a, b = pair(accounts=KEYS)
    key = a.key('acme', 'agent')
    upstream.plan('/write', held(hold := Hold()))
    background(a.post, '/write', 'key', account='Bearer ' + key['key'])
    hold.wait_entered()
    duplicate = background(b.post, '/write', 'key', account='Bearer ' + key['key'], headers=WAIT)
    b.wait_gauge('waiters', 1)
    a.revoke(key['id'])
    assert duplicate.result().status == 401
    hold.release()


def test_paused_gateway_never_accepts_a_revoked_key(pair, upstream):
    a, b = pair(accounts=KEYS)
    key = a.key('acme', 'agent')
    with contextlib.closing(http.client.HTTPConnection('127.0.0.1', b.port, timeout=WAIT_SECONDS)) as client:
        with paused(b):
            a.revoke(key['id'])
            client.request('GET', '/read', headers={'Counterfoil-Key': key['key']})
        assert client.getresponse().status in (401, 503)
    assert upstream.seen() == []


def test_concurrent_key_changes_and_uses_are_all_kept(pair, cluster):
    gateways = pair(accounts=KEYS)
    keys = at_once(8, lambda n: gateways[n % 2].key('acme', f'agent{n}'))
    for n, key in enumerate(keys):
        assert gateways[n // 4].get('/read', account='Bearer ' + key['key']).status == 200
    at_once(4, lambda n: gateways[n % 2].revoke(keys[n]['id']))
    cluster.stop()
    later = cluster.start()
    assert [listed(later)[key['id']]['state'] for key in keys] == ['revoked'] * 4 + ['active'] * 4
    eventually(lambda: all(key['last_used_at'] for key in listed(later).values()))


def test_secrets(pair, upstream):
    a, b = gateways = pair(accounts=KEYS,
                           upstreams={'default': {'url': upstream.url, 'credential': {'secret': 'api'}}})
    account = 'Bearer ' + a.key('acme', 'agent')['key']

    def sent_by(gateway):
        assert gateway.get('/read', account=account).status == 200
        return upstream.last('/read').get('Authorization')

    def store(n):
        assert gateways[n % 2].operator('/api/secrets/api', 'PUT', {'value': f'value{n}'}).status == 200

    store(0)
    assert sent_by(b) == 'Bearer value0'
    at_once(6, lambda n: store(n + 1))
    assert sent_by(a) == sent_by(b) != 'Bearer value0'
    assert b.operator('/api/secrets/api', 'DELETE').status == 200
    assert a.get('/read', account=account).status >= 500 and len(upstream.seen()) == 3


def test_link_signs_in_once_for_all_gateways(pair):
    a, b = gateways = pair()
    link = re.search(r'#/link/(\w+)', command('console', '--data', a.data).stdout)[1]
    winner, = [r for r in at_once(4, lambda n: sign_in(gateways[n % 2], link=link)) if r.status != 401]
    for gateway in gateways:
        assert gateway.admin('/api/session', headers=cookie(winner)).json() == winner.json()
    assert b.admin('/api/session', 'DELETE', cookie(winner)).status == 401
    csrf = ('X-Counterfoil-CSRF', winner.json()['csrf'])
    assert b.admin('/api/session', 'DELETE', [*cookie(winner), csrf]).status == 200
    assert a.admin('/api/session', headers=cookie(winner)).status == 401


def test_session_ends_with_its_key_or_its_row(pair, cluster):
    a, b = pair()
    key = a.key('acme', 'ann', 'approver')
    for change in ["credential = 'admin-token'", 'expires_ms = expires_ms + 1', 'used_ms = 0']:
        session = cookie(sign_in(a, key=key['key']))
        assert b.admin('/api/session', headers=session).json()['role'] == 'approver'
        cluster.sql(f'UPDATE counterfoil.sign_in SET {change}')
        eventually(lambda: b.admin('/api/session', headers=session).status == 401)
    session = cookie(sign_in(a, key=key['key']))
    b.revoke(key['id'])
    assert a.admin('/api/session', headers=session).status == 401


def test_console_hears_of_other_gateways_writes(pair, cluster):
    a, b = pair()
    token = (b.data / 'admin-token').read_text().strip()
    with contextlib.closing(http.client.HTTPConnection('127.0.0.1', b.admin_port, timeout=WAIT_SECONDS)) as client:
        client.request('GET', '/api/events', headers={'Authorization': 'Bearer ' + token})
        events = client.getresponse()
        a.post('/write', 'key')
        assert any(b'"operation"' in events.readline() for _ in range(6))


def test_database_holds_no_plaintext(cluster, upstream):
    gateway = cluster.start(actions={'write': {'route': 'POST /write', 'approval': {'when': 'always'},
                                               'fields': {'name': {'type': 'string'}}}})
    upstream.plan('/echo', echo())
    for path in ('/echo', '/write'):
        assert gateway.post(path, f'visible{path}', json={'name': 'private'}, account='Bearer private').status < 300
    assert gateway.operator('/api/secrets/api', 'PUT', {'value': 'private'}).status == 200
    key = gateway.key('acme', 'ann', 'approver')['key']
    session = sign_in(gateway, key=key)
    dump = run('pg_dump', '--data-only', cluster.url)
    assert b'visible'.hex() in dump
    for secret in ('private', key, session.json()['csrf'], cookie(session)[0][1].partition('=')[2]):
        assert secret not in dump and secret.encode().hex() not in dump


def test_vault_rotation_and_a_new_master_key(pair, cluster, upstream, tmp_path):
    a, b = pair()
    assert 'data key 2' in cli(a, 'vault', 'rotate')
    assert 'number 2 is current' in cli(b, 'vault', 'show')
    cluster.reload(a)
    assert_shared(a, b, upstream)
    assert 'PostgreSQL' in command('vault', 'rotate', '--data', a.data).stderr
    assert '--to-file' in command('vault', 'rewrap', '--config', a.config_file).stderr
    cli(a, 'vault', 'rewrap', '--to-file', new := write_key(tmp_path / 'new.key'))
    assert 'master key does not open' in cluster.refusal()
    assert_shared(b, cluster.start(master_key={'file': new}), upstream, 'rewrapped')


def test_only_changed_keys_are_loaded(cluster, pair):
    # Shows that a change reads no other key, and that one without a change row, as by release 0.6.0, still arrives.
    a, b = pair(accounts=KEYS)
    kept, unreadable, removed = (a.key('acme', 'agent')['id'] for _ in range(3))
    cluster.sql('ALTER TABLE counterfoil.document DISABLE TRIGGER revision; '
                f"UPDATE counterfoil.document SET value = 'x' WHERE name = '{unreadable}'; "
                'ALTER TABLE counterfoil.document ENABLE TRIGGER revision')
    added = a.key('acme', 'agent', task='t')['id']
    a.revoke(removed)
    assert a.operator(f'/api/keys/{removed}', 'DELETE').status == 200
    assert set(listed(b)) == {kept, unreadable, added}
    cluster.sql(f"DELETE FROM counterfoil.document WHERE name = '{unreadable}'")
    last = a.key('acme', 'agent')['id']
    assert set(listed(b)) == {kept, added, last}
