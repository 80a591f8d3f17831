"""The cases of ../test_masked_credentials.py that only version 1 has."""
from harness.rules import ruled
from harness.upstream import answer

from ..test_masked_credentials import ECHO, config_of_file, prepare  # noqa: F401 (fixtures)


def test_nothing_changes_without_the_proxy(start_gate, upstream, path):
    """A reverse proxy relays the response as it is."""
    gate = start_gate(upstream, ruled({'url': upstream.url, 'credential': 'shared'}, {}, accounts={'from': 'key'}))
    upstream.plan(path, answer(200, body=ECHO))
    assert gate.get(path, account=prepare(gate)).body == ECHO
