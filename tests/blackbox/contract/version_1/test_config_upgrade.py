"""The case of ../test_config_upgrade.py that also runs the version 1 file."""
import pytest

from .. import test_config_upgrade as shared
from ..test_config_upgrade import upgrade

shell = shared.shell


@pytest.mark.every_case
@pytest.mark.parametrize('mode', [{}, {'undeclared': 'record'}, {'accounts': {'from': 'project'}}], ids=str)
def test_stored_keys_hold(shell, upstream, mode):
    # Shows that a write from before the move is not sent again, and that new keys still omit the path's parameter.
    config = shell.configure(**mode, upstreams={'default': {'url': upstream.url, 'hosts': ['127.0.0.1']}}, actions={
        'pay': {'route': 'POST /pay/{attempt}', 'fields': {'id': {'type': 'string'}}, 'unique': {'by': ['id']}}})
    since = upstream.mark()

    def pay(*requests):
        run = shell.open(*config)
        for attempt, invoice in requests:
            status, body = run.curl('-u', 'ann:secret', '-d', f'id={invoice}', f'{upstream.url}/pay/{attempt}')
            assert status == 201, body
        run.end()

    pay((1, 'old'))
    config[1].write_text(upgrade(shell, config[1].read_text()).stdout)
    pay((1, 'old'), (2, 'new'), (3, 'new'))
    assert upstream.effects(since=since) == 2
