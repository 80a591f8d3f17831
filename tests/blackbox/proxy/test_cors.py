"""An origin that the upstream admits can read the gateway's own responses, and no other origin can."""
import pytest

from harness.gate import config
from harness.rules import ruled
from harness.tokens import Issuer, accounts
from harness.upstream import answer, drop

pytestmark = pytest.mark.idempotency_keys

APP, OTHER, EVIL = 'https://app.test', 'https://other.test', 'https://evil.test'
ALLOW, CREDENTIALS = 'Access-Control-Allow-Origin', 'Access-Control-Allow-Credentials'


def preflight(gate, upstream, path, origin, lines, status=204):
    upstream.plan(path, answer(status, lines, b'', works=False))
    return gate.request('OPTIONS', path, headers={
        'Origin': origin, 'Access-Control-Request-Method': 'POST',
        'Access-Control-Request-Headers': 'content-type,counterfoil-task,idempotency-key'})


def listed(response, name):
    return {each.strip().lower() for each in ','.join(response.all(name)).split(',') if each}


def test_a_preflight_admits_the_key_for_an_upstream_that_does_not_know_it(gate, upstream, path):
    # Shows that the upstream decides about the origin and its own headers, and the gateway about the key.
    admitted = preflight(gate, upstream, path, APP, [(ALLOW, APP), ('Access-Control-Allow-Headers', 'Content-Type')])
    assert upstream.last(path).all('Access-Control-Request-Headers') == ['content-type']
    assert listed(admitted, 'Access-Control-Allow-Headers') == {'content-type', 'counterfoil-task', 'idempotency-key'}
    assert listed(preflight(gate, upstream, path, EVIL, [(ALLOW, APP)]), 'Access-Control-Allow-Headers') == set()


@pytest.mark.parametrize('lines', [[(ALLOW, APP)], [(ALLOW, APP), (CREDENTIALS, 'true')], [(ALLOW, '*')]])
def test_errors_carry_the_upstreams_permission(gate, upstream, path, token, lines):
    # Shows that a lost response, its retry, a conflict and a missing key are readable, with no wider permission.
    preflight(gate, upstream, path, APP, lines)
    upstream.plan(path, drop())
    errors = [gate.post(path, key, headers={'Origin': APP}, json=body)
              for key, body in ((token, 1), (token, 1), (token, 2), (None, 1))]
    assert [each.status for each in errors] == [504, 503, 422, 400]
    for each in errors:
        assert [(name, each.one(name)) for name in (ALLOW, CREDENTIALS) if each.all(name)] == lines
        assert {'operation-id', 'operation-state', 'retry-after'} <= listed(each, 'Access-Control-Expose-Headers')
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('lines, status', [([], 204), ([(ALLOW, APP)], 204), ([(ALLOW, EVIL)], 403),
                                           ([(ALLOW, EVIL), (ALLOW, EVIL)], 204)])
def test_other_origins_and_paths_get_no_permission(gate, upstream, path, lines, status):
    # Shows that a permission belongs to one origin and path, and that a refused preflight withdraws it.
    for origin in (APP, EVIL):
        preflight(gate, upstream, path, origin, [(ALLOW, origin)])
    preflight(gate, upstream, path, EVIL, lines, status)
    requests = (path, APP), (path, EVIL), (path, OTHER), (f'{path}/private', APP)
    assert [gate.post(target, headers={'Origin': origin}).all(ALLOW) for target, origin in requests] == [
        [APP], [], [], []]


def test_a_browser_with_a_cached_preflight_reads_errors(start_gate, upstream, path, token):
    # Shows that a gateway which saw no preflight trusts only a request that a browser cannot send without one.
    gate = start_gate(upstream)
    browser = {'Origin': APP, 'Sec-Fetch-Mode': 'cors', 'Sec-Fetch-Site': 'cross-site'}
    upstream.plan(path, drop())
    lost = gate.post(path, token, headers=browser)
    assert (lost.status, lost.all(ALLOW), lost.all(CREDENTIALS)) == (504, [APP], ['true'])
    simple = gate.post(path, body=b'n=1', headers={**browser, 'Content-Type': 'text/plain'})
    assert (simple.status, simple.all(ALLOW)) == (400, [])
    preflight(gate, upstream, path, EVIL, [])
    assert gate.post(path, token, headers={**browser, 'Origin': EVIL}).all(ALLOW) == []
    # The upstream sends no permission, so a proxy in front adds it, and two would admit nobody.
    assert gate.post(f'{path}/proxied', f'{token}-2', headers=browser).status == 201
    assert gate.post(path, token, headers=browser).all(ALLOW) == []


def test_a_replay_has_the_permission_of_its_own_origin(gate, upstream, path, token):
    # Shows that a stored permission is kept for its origin, replaced for another admitted one, and otherwise removed.
    preflight(gate, upstream, path, OTHER, [(ALLOW, OTHER)])
    upstream.plan(path, answer(201, [(ALLOW, APP), (CREDENTIALS, 'true')]))
    gate.post(path, token, headers={'Origin': APP})
    replays = [gate.post(path, token, headers={'Origin': origin}) for origin in (APP, OTHER, EVIL)]
    assert [(each.outcome, each.all(ALLOW), each.all(CREDENTIALS)) for each in replays] == [
        ('replayed', [APP], ['true']), ('replayed', [OTHER], []), ('replayed', [], [])]
    assert 'idempotent-replayed' in listed(replays[1], 'Access-Control-Expose-Headers')


def test_pending_approvals_and_undeclared_routes_are_readable(start_gate, upstream, path, token):
    # Shows the responses that involve no upstream attempt.
    actions = {'pay': {'route': f'POST {path}', 'approval': {'when': 'always'}}}
    gate = start_gate(upstream, ruled(upstream, actions, undeclared='deny'))
    for target, status in ((path, 202), (f'{path}-undeclared', 403)):
        preflight(gate, upstream, target, APP, [(ALLOW, APP)])
        response = gate.post(target, token, headers={'Origin': APP})
        assert (response.status, response.all(ALLOW)) == (status, [APP])


@pytest.mark.parametrize('mode, status', [('jwt', 204), ('key', 401)])
def test_a_preflight_needs_no_jwt(start_gate, upstream, path, tmp_path, mode, status):
    # Shows that only a preflight goes without a credential, and only to an upstream that sees its callers' tokens.
    issuer = Issuer(tmp_path)
    issuer.add('ec')
    (tmp_path / 'jwks.json').write_text(issuer.jwks())
    settings = accounts(tmp_path / 'jwks.json') if mode == 'jwt' else {'from': mode}
    gate = start_gate(upstream, config(upstream, accounts=settings))
    assert preflight(gate, upstream, path, APP, [(ALLOW, APP)]).status == status
    assert gate.request('OPTIONS', path, headers={'Origin': APP}).status == 401
    rejected = gate.post(path, 'key', headers={'Origin': APP})
    assert (rejected.status, rejected.all(ALLOW), len(upstream.seen(path))) == (
        (401, [APP], 1) if mode == 'jwt' else (401, [], 0))
