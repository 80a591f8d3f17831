"""The cases of ../test_uncertain.py that only version 1 has."""
import pytest

from ..endpoint import reply
from ..test_uncertain import config_of_file  # noqa: F401 (fixture)


@pytest.mark.parametrize('status, note', [(422, 'rejected the retry'), (429, 'ran out of attempts')])
def test_outbox_neither_fails_nor_loops_after_an_uncertain_attempt(endpoint, upstream, status, note):
    api = endpoint('dispatched')
    api.finds()
    upstream.always(api.path, reply(status))
    assert api.noted(api.lose(), note)['state'] == 'unknown'
    assert api.effects == 1 and len(upstream.seen(api.path)) <= 3
