"""Adds the run's CA to a TLS context that verifies a named host, and notes which settings of its own it has."""
from __future__ import annotations

import os
import sys

from .connections import start_tls
from .deferred import CLIENT_HELLO, decide
from .hosts import name_of, runs
from .patching import before, put
from .tunnels import OWN_CERTIFICATE, OWN_ROOTS
from .variables import is_deleted_file, is_runs_file, restore_variables

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any


def authorities(hostname: Any) -> list[bytes]:
    """The CAs, in DER, that may have signed for this host. Some clients give no name for an IP address."""
    import binascii
    return [binascii.a2b_base64(ca) for run in runs for ca in run.authorities
            if (not hostname or name_of(hostname) in run.names) and run.is_live()]


def mark(context: Any, setting: int) -> None:
    context._counterfoil_settings = getattr(context, '_counterfoil_settings', 0) | setting


def mark_certificate(context: Any, *_: Any, **__: Any) -> None:
    mark(context, OWN_CERTIFICATE)


def mark_roots(context: Any, file: Any, has_more: bool) -> None:
    if has_more or file and not (is_runs_file(str(file)) or str(file).endswith('/certifi/cacert.pem')):
        mark(context, OWN_ROOTS)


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
        mark_roots(self, cafile, bool(capath or cadata))

    def load_defaults(context: Any) -> None:
        restore_variables()
        mark_roots(context, os.environ.get('SSL_CERT_FILE'), 'SSL_CERT_DIR' in os.environ)

    def wrap(context: Any, sock: Any, server_side: bool, server_hostname: Any = None, **_: Any) -> None:
        trust(context, sock, server_side, server_hostname)
        if not server_side:
            start_tls(sock, context, server_hostname, True)

    # The subclasses of gevent and others replace the public methods, but they too end in these.
    before(ssl.SSLContext, '_wrap_socket', wrap)
    before(ssl.SSLContext, '_wrap_bio', lambda context, incoming, *more, **named: trust(context, *more, **named))
    before(ssl.SSLContext, 'wrap_socket', lambda self, sock, *_, **__: decide(sock, CLIENT_HELLO))
    before(ssl.SSLContext, 'set_default_verify_paths', load_defaults)
    before(ssl.SSLContext, 'load_cert_chain', mark_certificate)
    put(ssl.SSLContext, 'load_verify_locations', load_verify_locations)


def patch_pyopenssl(module: Any) -> None:
    crypto = sys.modules['OpenSSL.crypto']

    def trust(connection: Any) -> None:
        start_tls(getattr(connection, '_socket', None), connection.get_context(), connection.get_servername(), True)
        for ca in authorities(connection.get_servername()):
            connection.get_context().get_cert_store().add_cert(crypto.load_certificate(crypto.FILETYPE_ASN1, ca))

    before(module.Connection, 'set_connect_state', trust)
    for method in ('use_certificate', 'use_certificate_file', 'use_certificate_chain_file'):
        before(module.Context, method, mark_certificate)
