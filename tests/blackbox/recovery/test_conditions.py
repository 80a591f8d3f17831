"""unknown_when and exists_when: errors in a body that must not be recorded as failures."""
import pytest

from harness.rules import ruled, said
from harness.upstream import drop
from harness.waiting import eventually

RULES = {
    'fields': {'name': {'type': 'string', 'required': True}},
    'unique': {'by': ['name'], 'scope': 'global'},
    'downstream_key': {'header': 'Idempotency-Key', 'for': '1h'},
    'failed_when': [{'at': '/error'}],
    'unknown_when': [{'at': '/error', 'is': 'fatal'}],
    'exists_when': [{'at': '/error', 'contains': 'already exists'}],
}
ACTIONS = {
    'keyed': {'route': 'POST /keyed/{n}', **RULES},
    'plain': {'route': 'POST /plain/{n}', **{name: rule for name, rule in RULES.items() if name != 'downstream_key'}},
    'probed': {'route': 'POST /probed/{n}', **RULES,
               'probe': {'get': '/found/{n}?key={downstream_key}', 'found': {'status': 200}, 'every': '100ms'}},
}
EXISTS = {'error': 'Entity Already Exists.'}


def is_unknown(response):
    """The operation is `running` during each background resend."""
    assert response.state in ('unknown', 'running'), response
    return response.state == 'unknown'


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, ACTIONS)


@pytest.fixture
def post(gate, token, account):
    return lambda path, key='': gate.post(path, token + key, account=account, json={'name': token})


@pytest.mark.parametrize('status', [200, 400, 429])
def test_unknown_when_overrides_a_failure_and_keeps_the_business_key(upstream, post, number, status):
    path = f'/plain/{number}'
    upstream.plan(path, said({'error': 'fatal'}, status))
    assert [post(path).state, post(path).state, post(path, 'new').state] == ['unknown'] * 3
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('body, status', [({'error': 'invalid'}, 200), (EXISTS, 200), (EXISTS, 409)])
def test_an_error_on_the_first_attempt_is_a_failure(upstream, post, number, body, status):
    path = f'/plain/{number}'
    upstream.plan(path, said(body, status))
    first = post(path)
    assert (first.status, first.state, first.json()) == (status, 'failed', body)
    assert post(path, 'new').state == 'completed'


@pytest.mark.parametrize('status', [200, 400])
def test_exists_after_a_lost_response_never_fails(upstream, post, number, status):
    path = f'/keyed/{number}'
    upstream.plan(path, drop())
    upstream.always(path, said(EXISTS, status))
    eventually(lambda: is_unknown(post(path)) and len(upstream.seen(path)) > 1)
    eventually(lambda: is_unknown(post(path)))
    assert len({request.get('Idempotency-Key') for request in upstream.seen(path)}) == 1


def test_the_probe_fetches_what_already_exists(gate, upstream, post, number, token, account):
    path = f'/probed/{number}'
    upstream.plan(path, drop())
    upstream.always(path, said(EXISTS))
    upstream.always(f'/found/{number}', said({}, 503, works=False))
    lost = post(path)
    eventually(lambda: is_unknown(post(path)))
    upstream.always(f'/found/{number}', said({'id': 7, 'name': token}, works=False))
    eventually(lambda: post(path).json() == {'id': 7, 'name': token})  # a retry can join an earlier probe
    assert gate.operation(lost.operation, account)['state'] == 'completed'
