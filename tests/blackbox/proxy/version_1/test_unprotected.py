"""The cases of ../test_unprotected.py that only version 1 has."""
from harness.gate import config

from ..test_unprotected import config_of_file, is_plain  # noqa: F401 (fixtures)


def test_protect_is_configurable(start_gate, upstream, path, token):
    # Shows that `protect` names the methods: here PUT needs a token, and POST passes.
    gate = start_gate(upstream, config(upstream, protect=['PUT']))
    assert gate.request('PUT', path).slug == 'key-missing'
    assert is_plain(gate.post(path)) and is_plain(gate.post(path))
    assert upstream.effects(path) == 2
