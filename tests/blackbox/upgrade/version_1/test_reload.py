"""A gateway that runs a version 1 file moves to version 2 by a reload."""
import pytest

from harness.changes import reload

from ..record_stored_v1 import NAMED, PLAIN
from ..stored_v1 import new_site
from ..test_move_to_version_2 import moved


@pytest.mark.parametrize('settings', [PLAIN, NAMED], ids=['protect', 'record'])
def test_reload_moves_a_running_gateway(tmp_path, settings):
    accounts = {'accounts': {'from': 'credential'}}
    with new_site(tmp_path, 'serve') as site:
        site.begin(site.file(settings))
        assert site.pay(key='k1') == 'sent'
        assert 'lost a part of its key' in reload(site.gate, site.file(moved('invoice') | accounts))
        assert site.pay(invoice='B') == 'sent'
        assert not reload(site.gate, site.file(moved('amount', 'invoice', 'part') | accounts))
        assert [site.pay(), site.pay(invoice='B')] == ['replayed'] * 2
