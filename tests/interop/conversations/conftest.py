"""These tests start third-party servers, some of which call home. They run only under ./isolate."""
import fcntl
import socket
import struct

import pytest

SIOCGIFFLAGS, IFF_UP = 0x8913, 1
WAIT_SECONDS = 90


@pytest.fixture(scope='package', autouse=True)
def isolated():
    routed = [name for _, name in socket.if_nameindex() if name != 'lo' and is_up(name)]
    assert not routed, 'run these tests through tests/interop/conversations/isolate'
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr('harness.mcp.WAIT_SECONDS', WAIT_SECONDS)
        yield


def is_up(interface):
    """Some kernels put tunnel devices, which are down, in every new namespace."""
    with socket.socket() as probe:
        request = struct.pack('16sH22x', interface.encode(), 0)
        return struct.unpack('16sH22x', fcntl.ioctl(probe, SIOCGIFFLAGS, request))[1] & IFF_UP
