"""X-Idempotency-Key is an idempotency key, and a ULID is a random one."""
import json

import pytest

from harness.gate import command
from harness.upstream import Upstream

ALIAS = 'X-Idempotency-Key'
ULID = '01MBTSNNN6Q4ZYJEDXD6WCSDKP'
PAY = {'route': 'POST /v1/{thing}/pay'}


def file(upstream: Upstream, default: dict[str, object] | None = None, **more: object) -> str:
    return json.dumps({'version': 2, 'accounts': {'from': 'credential'},
                       'upstreams': {'default': {'url': upstream.url, **(default or {})}}, **more})


@pytest.mark.every_case
@pytest.mark.parametrize('settings, effects', [
    ({}, 2), ({'actions': {'pay': PAY}}, 2), ({'tokens': {'header': 'Idempotency-Key'}}, 3),
    ({'actions': {'pay': PAY | {'unique': {'by': ['header:Idempotency-Key']}}}}, 2),
    ({'actions': {'pay': PAY | {'unique': {'by': ['n']}}}}, 1)], ids=str)
def test_alias_counts_unless_the_file_names_a_header(start_gate, upstream, settings, effects) -> None:
    gate, mark = start_gate(None, file(upstream, **settings)), upstream.mark()
    assert [gate.post('/v1/a/pay', headers={ALIAS: key}).status for key in ('k1', 'k1', 'k2')] == [201] * 3
    assert upstream.effects(since=mark) == effects
    first = upstream.seen('/v1/a/pay', mark)[0]
    assert (first.get(ALIAS), first.get('Idempotency-Key')) == ('k1', None)


def test_standard_header_wins_and_shares_its_keys(start_gate, upstream, path) -> None:
    gate = start_gate(None, file(upstream))
    sent = [('k1', 'x1'), ('k1', 'x2'), (None, 'k1'), ('k2', 'x1')]
    assert [gate.post(path, key, headers={ALIAS: alias}).outcome for key, alias in sent] == [
        'created', 'replayed', 'replayed', 'created']
    assert gate.post(path, headers={ALIAS: 'k1'}, json={'n': 2}).slug == 'key-reused'
    assert [each.get(ALIAS) for each in upstream.seen(path)] == ['x1', 'x1']


def test_action_that_is_searched_by_its_key_needs_the_standard_header(start_gate, upstream) -> None:
    """An API that ignores the alias would never show the write, so the probe would prove it absent."""
    probe = {'get': '/v1/payments/{token}', 'found': {'status': 200}, 'absent': {'status': 404}, 'settle': '1m'}
    gate, mark = start_gate(None, file(upstream, actions={'pay': PAY | {'probe': probe}})), upstream.mark()
    assert gate.post('/v1/a/pay', headers={ALIAS: 'k1'}).slug == 'key-missing' and not upstream.effects(since=mark)


@pytest.mark.parametrize('undeclared', ['keyed', 'record'])
def test_accounts_under_one_credential_do_not_share_the_alias(start_gate, upstream, path, undeclared) -> None:
    gate = start_gate(None, file(upstream, {'credential': {'secret': 'bank'}, 'accounts': 'all'},
                                 accounts={'from': 'key'}, undeclared=undeclared))
    assert command('secret', 'set', 'bank', '--data', gate.data, stdin='a-stored-secret').returncode == 0
    for account in 'ab':
        gate.post(path, headers={ALIAS: 'order-1', 'Counterfoil-Key': gate.key(account, 'bot')['key']})
    assert len({each.get(ALIAS) for each in upstream.seen(path)} - {None}) == 2


@pytest.mark.every_case
@pytest.mark.parametrize('key, body, effects', [
    (ULID, {}, 1), (ULID.lower(), {}, 1), (ULID, {'order': ULID.lower()}, 2), ('01202701081200000000000001', {}, 2),
    ('0000000000000000000000001K', {}, 2), (ULID + '1', {}, 2)], ids=str)
def test_ulid_stops_a_retry_with_a_renewed_token(start_gate, upstream, path, key, body, effects) -> None:
    """A counter, or the ID of an order, may be another customer's key too."""
    gate = start_gate(None, file(upstream))
    for header in 'Idempotency-Key', ALIAS:
        last = gate.post(path, headers={header: key}, account=f'Bearer for-{header}', json=body)
    assert (upstream.effects(path), last.status) == (effects, 409 if effects == 1 else 201)
