"""An upstream is paused only if the file asks for it."""
from .. import test_pause as current
from ..test_pause import ACTIONS

shop = current.shop


def test_pause_is_off_by_default(shop):
    shop.start(version=1, actions={'keyed': ACTIONS['keyed']}, accounts={'from': 'key'}, undeclared='deny')
    assert not any(shop.is_paused('/keyed') for _ in range(5))


def test_pause_on_request(shop):
    shop.start({'pause': True}, version=1, actions={'keyed': ACTIONS['keyed']}, accounts={'from': 'key'},
               undeclared='deny')
    shop.trip('/keyed')
