"""The start-up hook of `counterfoil run` for Python. src/proxy/process/hooks.h describes what it reads.

A socket that connects to a named host gets a tunnel through the run's listener instead, and a TLS context that
verifies such a host also trusts the run's CA. After the run, such a socket is refused. Modules are patched when the
program imports them, so that other programs do not pay for loading them. For the same reason, most imports are inside
functions.
"""
from __future__ import annotations

import sys

from .bundles import patch_botocore, patch_pip, patch_requests
from .children import patch_fork_exec, patch_os
from .clients import patch_aiohttp, patch_httpcore, patch_urlopen
from .connections import patch_socket
from .event_loops import patch_aiodns, patch_anyio, patch_asyncio, patch_gevent, patch_trio, patch_uvloop
from .hosts import DESCRIPTION, Run, runs
from .resolvers import patch_resolver
from .trust import patch_pyopenssl, patch_ssl
from .variables import hide_variables, restore_variables, show_listener

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, Callable

PATCHES: dict[str, Callable[[Any], None]] = {
    'os': patch_os, '_posixsubprocess': patch_fork_exec, 'subprocess': patch_fork_exec,
    'socket': patch_socket, 'ssl': patch_ssl, 'OpenSSL.SSL': patch_pyopenssl,
    'urllib.request': patch_urlopen, 'pycurl': show_listener, 'curl_cffi': show_listener,
    'httpcore': patch_httpcore, 'aiohttp.connector': patch_aiohttp, 'aiohttp.resolver': patch_aiodns,
    'asyncio.sslproto': patch_asyncio, 'anyio.streams.tls': patch_anyio, 'trio': patch_trio, 'uvloop': patch_uvloop,
    'gevent._socket3': patch_gevent, 'gevent._socketcommon': patch_resolver,
    'eventlet.support.greendns': patch_resolver,
    'requests.sessions': patch_requests, 'pip._vendor.requests.sessions': patch_requests,
    'pip._internal.configuration': patch_pip, 'botocore.configprovider': patch_botocore,
}


def patch(name: str, module: Any) -> None:
    try:
        PATCHES[name](module)
    except Exception:  # an unknown version stays as it is
        pass


class Finder:
    def find_spec(self, name: str, path: Any = None, target: Any = None) -> Any:
        if name in PATCHES and self in sys.meta_path:
            for finder in sys.meta_path[sys.meta_path.index(self) + 1:]:
                spec: Any = finder.find_spec(name, path, target) if hasattr(finder, 'find_spec') else None
                if spec:
                    if hasattr(spec.loader, 'exec_module'):
                        spec.loader = Loader(name, spec.loader)
                    return spec
        return None


class Loader:
    def __init__(self, name: str, loader: Any) -> None:
        self._name, self._loader = name, loader

    def __getattr__(self, attribute: str) -> Any:
        return getattr(self._loader, attribute)

    def exec_module(self, module: Any) -> None:
        module.__loader__ = module.__spec__.loader = self._loader
        self._loader.exec_module(module)
        patch(self._name, module)


def install() -> None:
    runs.extend(Run(entry) for entry in DESCRIPTION.split(';'))
    hide_variables()
    restore_variables()
    sys.meta_path.insert(0, Finder())
    for name in PATCHES:
        if name in sys.modules:
            patch(name, sys.modules[name])


install()
