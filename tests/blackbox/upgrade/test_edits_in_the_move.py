"""Release 0.10.0 stores a key under a version 1 file, and this release gets a version 2 file with another edit."""
import pytest

from contract.test_changed_file import BY_DUE, BY_INVOICE, BY_PART, EQUIVALENT, RENAMED, TENANT, TIMESTAMP, file, pay
from harness import tokens
from harness.changes import confirm_move

pytestmark = pytest.mark.long  # it builds the release
KEY = {'Idempotency-Key': 'k1'}


def typed(**due):
    return {'unique': BY_DUE, 'fields': {'due': due}, 'unknown_fields': 'keep'}


def priced(unit):
    return {'unique': BY_PART, 'fields': {'part': {'type': 'money', 'currency': 'EUR', 'unit': unit}},
            'unknown_fields': 'keep'}


# The version 1 file, the version 2 file, and what a request with another field gets.
UNSTORED = {
    'ignore_case': ({'unique': BY_INVOICE | {'ignore_case': ['invoice']}}, {}, 422),
    'typed ignore_case': (typed(type='string') | {'unique': BY_DUE | {'ignore_case': ['due']}},
                          typed(type='string'), 422),
    'field': ({}, {'unique': BY_DUE}, 422),
    'tenant': ({'accounts': {'tenant_headers': ['X-Zone']}}, {}, 'replayed'),
    'type removed': (TIMESTAMP, {'unique': BY_DUE}, 'replayed'),
    'type added': (typed(type='string'), TIMESTAMP, 'replayed'),
    'credential removed': ({'accounts': {'credential_headers': ['X-Zone']}}, {}, 'replayed'),
    'credential added': ({}, {'accounts': {'credential_headers': ['X-Zone']}}, 'replayed'),
}
REFUSED = [
    (*EQUIVALENT['default'], '`default` of region'),
    (priced('minor'), {'unique': BY_PART}, 'currency of part'),
    (priced('minor'), priced('major'), '`unit` of part'),
    ({'unique': BY_INVOICE | {'ignore_case': ['invoice']}}, {'accounts': {'credential_headers': ['X-Zone']}},
     '`credential_headers`'),
    ({'accounts': {'from': 'key'}}, {}, 'accounts.from'),
]


@pytest.fixture
def start_old(start_gate, release_0_10_0):
    return lambda settings: start_gate(config=settings | {'version': 1}, env={'FAULT_PROGRAM': str(release_0_10_0)})


def replace(gate, settings):
    """Stops the release. The gateway's next start has this program."""
    gate.stop()
    gate.env = {}
    gate.write_config(settings)
    return gate


def refusal(gate, settings):
    assert replace(gate, settings).launch().wait_exit() == 1
    return gate.tail()


def move(gate, settings):
    """Starts this program, and confirms the move if it asks."""
    try:
        replace(gate, settings).restart()
    except AssertionError as error:
        confirm_move(str(error))
        gate.restart()


@pytest.mark.parametrize('old, new, differing', UNSTORED.values(), ids=UNSTORED)
def test_business_key_survives(start_old, upstream, old, new, differing):
    gate = start_old(file(upstream, **old) | ({'undeclared': 'deny'} if 'fields' in old else {}))
    headers = {'X-Zone': 'eu', 'Authorization': 'Bearer a'}
    assert pay(gate, upstream, headers=headers | KEY) == 'sent'
    move(gate, file(upstream, **new))
    other = {'invoice': 'B', 'due': '2031-01-01T00:00:00Z'}
    assert [pay(gate, upstream, headers=headers, **each) for each in ({}, {'memo': 1}, other)] == [
        'replayed', differing, 'sent']


def test_wide_request_is_looked_up(start_old, upstream):
    fields, headers = ({f'x-f{n}': f'V{n}' for n in range(count)} for count in (200, 40))
    by, gate = list(fields)[:6], start_old(file(upstream, unique={'by': list(fields)[:3]}))
    assert pay(gate, upstream, headers=headers | KEY, **fields) == 'sent'
    replace(gate, file(upstream, unique={'by': by})).restart()
    assert [pay(gate, upstream, headers=headers, **fields | each) for each in ({}, {by[0]: 0})] == ['replayed', 'sent']


def test_key_without_a_tenant_is_no_key_of_a_tenant(start_old, upstream):
    settings = file(upstream, accounts={'tenant_headers': ['X-Zone']})
    gate = start_old(settings)
    assert pay(gate, upstream, headers=KEY) == 'sent'
    move(gate, settings)
    assert [pay(gate, upstream), pay(gate, upstream, headers={'X-Zone': 'eu'})] == ['replayed', 'sent']


def test_idempotency_key_survives(start_old, upstream):
    gate = start_old(file(upstream, unique=None, **TENANT))
    assert pay(gate, upstream, headers=KEY) == 'sent'
    replace(gate, file(upstream, unique=None, **RENAMED)).restart()
    assert [pay(gate, upstream, headers=KEY), pay(gate, upstream, headers=KEY, part=2),
            pay(gate, upstream, headers=KEY | {'X-Shop': 'two'})] == ['replayed', 422, 422]


@pytest.mark.parametrize('old, new, cause', REFUSED)
def test_other_edits_are_refused(start_old, upstream, old, new, cause):
    gate = start_old(file(upstream, **old))
    headers = {'Counterfoil-Key': gate.key('shop', 'a')['key']} if 'accounts' in old else {}
    assert pay(gate, upstream, headers=headers | KEY) == 'sent'
    assert cause in refusal(gate, file(upstream, **new))
    move(gate, file(upstream, **old))
    assert pay(gate, upstream, headers=headers) == 'replayed'


def test_another_account_claim_is_refused(start_old, upstream, tmp_path):
    issuer, jwks = tokens.Issuer(tmp_path), tmp_path / 'jwks.json'
    jwks.write_text(issuer.jwks(issuer.add('first')))
    old, new = (file(upstream, accounts=tokens.accounts(str(jwks), account_claim=claim)) for claim in ('org', 'sub'))
    gate, headers = start_old(old), {'Authorization': issuer.bearer()}
    assert pay(gate, upstream, headers=headers | KEY) == 'sent'
    assert 'did not store `accounts`' in refusal(gate, new)
    move(gate, old)
    assert pay(gate, upstream, headers=headers) == 'replayed'
