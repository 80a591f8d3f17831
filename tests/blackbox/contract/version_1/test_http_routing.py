"""The cases of ../test_http_routing.py that only version 1 has."""
import pytest

from harness.guessing import functions, watch_guessing
from harness.postgres import ON_POSTGRES

from .. import test_http_routing as shared

enter, one_system_root = shared.enter, shared.one_system_root


@pytest.fixture
def guesses(tmp_path):
    with watch_guessing(tmp_path) as calls:
        yield calls


def test_the_watch_sees_version_1_guess(enter, guesses):
    """Otherwise its silence in the other tests would prove nothing."""
    if not functions():
        pytest.skip('needs a native x86-64 build with symbols and without sanitizers')
    send = enter('run', {'hosts': ['127.0.0.1']}, version=1, actions={})
    assert send('/orders') == 'sent'
    assert {'version_1_route', 'naming_of_path', 'keyless_begin', 'version_1_claim', 'version_1_match'} <= guesses()


@pytest.mark.skipif(not ON_POSTGRES, reason='SQLite needs none')
def test_a_version_1_task_still_needs_an_api_key(enter):
    with pytest.raises(AssertionError, match='--task needs an API key'):
        enter('run', {'hosts': ['127.0.0.1']}, ('--task', 'a'), version=1, actions={})
