"""Adds the run's CA to a TLS context that verifies a named host."""
from __future__ import annotations

import os
import sys

from .connections import decide
from .elsewhere import watch_sends
from .hosts import name_of, runs
from .patching import before, put
from .variables import is_deleted_file, restore_variables

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any


def authorities(hostname: Any) -> list[bytes]:
    """The CAs, in DER, that may have signed for this host. Some clients give no name for an IP address."""
    import binascii
    return [binascii.a2b_base64(run.ca) for run in runs
            if run.ca and (not hostname or name_of(hostname) in run.names) and run.is_live()]


def patch_ssl(ssl: Any) -> None:
    load = ssl.SSLContext.load_verify_locations

    def trust(context: Any, sock: Any, server_side: bool, server_hostname: Any = None, **_: Any) -> None:
        for ca in [] if server_side else authorities(server_hostname):
            load(context, cadata=ca)

    def load_verify_locations(self: Any, cafile: Any = None, capath: Any = None, cadata: Any = None) -> None:
        if isinstance(cafile, str) and is_deleted_file(cafile):
            cafile = os.environ.get('COUNTERFOIL_SAVED_' + os.path.basename(cafile)[:-len('.pem')])
            if not cafile:
                self.set_default_verify_paths()
                if capath is None and cadata is None:
                    return
        load(self, cafile, capath, cadata)

    # The subclasses of gevent and others replace the public methods, but they too end in these.
    before(ssl.SSLContext, '_wrap_socket', trust)
    before(ssl.SSLContext, '_wrap_bio', lambda context, incoming, *more, **named: trust(context, *more, **named))
    before(ssl.SSLContext, 'wrap_socket', lambda self, sock, *_, **__: decide(sock, True))
    before(ssl.SSLContext, 'set_default_verify_paths', lambda _: restore_variables())
    put(ssl.SSLContext, 'load_verify_locations', load_verify_locations)
    watch_sends(ssl.SSLSocket, 'send', 'write')


def patch_pyopenssl(module: Any) -> None:
    crypto = sys.modules['OpenSSL.crypto']

    def trust(connection: Any) -> None:
        decide(getattr(connection, '_socket', None), True)
        for ca in authorities(connection.get_servername()):
            connection.get_context().get_cert_store().add_cert(crypto.load_certificate(crypto.FILETYPE_ASN1, ca))

    before(module.Connection, 'set_connect_state', trust)
    watch_sends(module.Connection, 'send', 'sendall')
