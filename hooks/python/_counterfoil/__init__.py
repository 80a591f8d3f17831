"""The start-up hook of `counterfoil run` for Python. src/proxy/process/hooks.h describes what it reads.

A socket that connects to a named host gets a tunnel through the run's listener instead, and a TLS context that
verifies such a host also trusts the run's CA. Modules are patched when the program imports them, so that other
programs do not pay for loading them. For the same reason, most imports are inside functions.
"""
from __future__ import annotations

import sys

from .bundles import patch_botocore, patch_pip, patch_requests
from .children import patch_subprocess
from .connections import patch_socket
from .event_loops import patch_aiodns, patch_uvloop
from .hosts import DESCRIPTION, Run, runs
from .proxies import patch_chunked_requests, patch_httpx, patch_urllib
from .trust import patch_pyopenssl, patch_ssl
from .variables import restore_variables

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

PATCHES = {'socket': patch_socket, 'ssl': patch_ssl, 'subprocess': patch_subprocess, 'urllib.request': patch_urllib,
           'OpenSSL.SSL': patch_pyopenssl, 'aiohttp.resolver': patch_aiodns, 'uvloop': patch_uvloop,
           'httpx._utils': patch_httpx, 'requests.sessions': patch_requests,
           'pip._vendor.requests.sessions': patch_requests, 'pip._internal.configuration': patch_pip,
           'botocore.configprovider': patch_botocore, 'requests.adapters': patch_chunked_requests}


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
    restore_variables()
    if any(run.is_live() for run in runs):
        sys.meta_path.insert(0, Finder())
        for name in PATCHES:
            if name in sys.modules:
                patch(name, sys.modules[name])


install()
