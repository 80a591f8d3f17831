"""In version 1, the errors of a write with a business key have advice too."""
import pytest

from .. import test_break_unknown as shared


@pytest.mark.slow
def test_agents_that_follow_advice(start_gate, upstream, token, account):
    shared.test_agents_that_follow_advice(start_gate, upstream, token, account, shared.KINDS)
