"""Keeps requests to other hosts, and those that cannot use a proxy, away from the listener."""
from __future__ import annotations

import os
import sys

from .hosts import name_of, runs
from .patching import before, put
from .variables import PROXIES, restore_variables

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

MOUNTS_MAX = 4  # httpx loads its roots again for each mount


def can_skip_listener(proxies: list[Any]) -> bool:
    """Whether other hosts can do without these proxies. Through the listener, their failures would look different."""
    has_own = any(map(os.environ.get, ['COUNTERFOIL_SAVED_' + name for name in PROXIES] + ['ALL_PROXY', 'all_proxy']))
    return not has_own and bool(runs[0].hosts) and set(proxies) <= {run.url for run in runs}


def patch_urllib(request: Any) -> None:
    """Most clients read the proxy variables through this module."""
    bypass = request.proxy_bypass

    def proxy_bypass(host: Any, *more: Any) -> Any:
        caller = sys._getframe(1)
        if caller.f_globals is vars(request):  # ProxyHandler also asks about a proxy that the program has chosen
            proxies = [caller.f_locals.get('proxy')]
        else:
            proxies = [url for scheme, url in request.getproxies().items() if scheme in ('http', 'https')]
        spellings = (str(host), str(host).strip('[]'), str(host).rpartition(':')[0].strip('[]'))
        is_other = not any(name_of(each) in run.names and run.is_live() for each in spellings for run in runs)
        return bypass(host, *more) or bool(proxies) and is_other and can_skip_listener(proxies)

    put(request, 'proxy_bypass', proxy_bypass)
    before(request, 'getproxies', restore_variables)
    before(request, 'getproxies_environment', restore_variables)


def patch_chunked_requests(adapters: Any) -> None:
    """requests before 2.29 cannot send a chunked body through a proxy. Without one, its socket is still intercepted."""
    original = adapters.HTTPAdapter.send

    def send(self: Any, request: Any, *arguments: Any, **named: Any) -> Any:
        is_chunked = request.body is not None and 'Content-Length' not in request.headers
        if is_chunked and can_skip_listener([adapters.select_proxy(request.url, named.get('proxies'))]):
            named['proxies'] = {}
        return original(self, request, *arguments, **named)

    if 'putrequest' in original.__code__.co_names:
        put(adapters.HTTPAdapter, 'send', send)


def patch_httpx(utils: Any) -> None:
    """httpx does not call proxy_bypass()."""
    original = utils.get_environment_proxies

    def get_environment_proxies() -> Any:
        mounts, names = original(), {name for run in runs for name in run.names}
        proxies = [url for url in mounts.values() if url]
        if not proxies or len(names) > MOUNTS_MAX or not can_skip_listener(proxies):
            return mounts
        return {'all://' + ('[%s]' % name if ':' in name else name): proxies[0] for name in names}

    put(utils, 'get_environment_proxies', get_environment_proxies)
