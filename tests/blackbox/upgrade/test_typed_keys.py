"""The types of a version 1 key's parts are recovered from what it stored. See typed_keys.py."""
import pytest

from harness.postgres import ON_POSTGRES

from .stored_v1 import recorded
from .typed_keys import ARCHIVE, CALL, DUE, MONEY, RECORDINGS, TIMESTAMP, action, call

pytestmark = pytest.mark.skipif(ON_POSTGRES, reason='it was recorded on SQLite')
VERSION_2 = {'version': 2, 'undeclared': 'record', 'accounts': {'from': 'credential'}}


@pytest.fixture
def site(tmp_path, name):
    with recorded(tmp_path, name, archive=ARCHIVE) as site:
        yield site


@pytest.mark.parametrize('name', ['serve-timestamp'])
@pytest.mark.parametrize('settings', [TIMESTAMP, action('/terms/due')], ids=['typed', 'untyped'])
def test_timestamp_keeps_its_key(site, settings):
    site.begin(site.file(VERSION_2 | settings))
    assert [site.pay(terms={'due': due}) for due in (DUE, '2030-01-01T00:00:00Z', '2031-01-01T00:00:00Z')] == [
        'replayed', 'replayed', 'sent']


@pytest.mark.parametrize('name', ['serve-money'])
def test_amount_needs_its_type_and_currency(site):
    for fields in {}, {'amount': MONEY | {'currency': 'USD'}}:
        assert 'type or currency of amount' in site.refusal(site.file(VERSION_2 | action('amount', **fields)))


@pytest.mark.parametrize('name', ['serve-call'])
def test_erased_key_of_a_json_rpc_call_holds(site):
    site.begin(site.file(VERSION_2 | {'actions': {'payments': CALL}}))
    assert [call(site), call(site, 'B')] == [410, 'sent']


@pytest.mark.parametrize('name', ['run-fields'])
def test_other_tenant_of_a_run_has_its_own_key(site):
    """The run also stored a wider key, without the tenant."""
    site.begin(site.file(VERSION_2 | RECORDINGS['run-fields'].settings))
    assert site.pay() == 'replayed'
    site.headers['X-Merchant-Id'] = 'm2'
    assert site.pay() == 'sent'
