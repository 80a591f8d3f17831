"""Version 1 rejects a key with a space or with bytes outside ASCII."""
import pytest

from .. import test_tokens as shared


@pytest.mark.parametrize('value', shared.UNUSUAL.values(), ids=shared.UNUSUAL.keys())
def test_malformed(gate, upstream, path, account, value):
    shared.test_malformed(gate, upstream, path, account, value)
