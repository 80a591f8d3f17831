"""The case of ../test_remote_tools.py that starts with a version 1 file."""
from harness.mcp import text

from .. import test_remote_tools as shared
from ..test_local_tools import KEY, verdict

one_system_root, remote, shell, start = shared.one_system_root, shared.remote, shared.shell, shared.start


def test_key_from_version_1_stays_with_its_credential(start, remote):
    """Such a write has no digests of its sender."""
    first = start({}, {'hosts': [remote.host]}, {'version': 1}).call(_meta=KEY)
    assert verdict(start({}, token='bob').call(_meta=KEY)) == 'credential-changed'
    assert text(start({}).call(_meta=KEY)) == text(first) and remote.calls() == 1
