"""Shows the program the variables that its user set.

While the run is live, only `os.environ` changes. The process's real environment keeps the run's values, so libraries in
C and the children that inherit it stay protected.
"""
from __future__ import annotations

import os

from .hosts import runs, split_authority
from .patching import before

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

SAVED = 'COUNTERFOIL_SAVED_'
HOOKS = '/counterfoil-hooks-'
PROXIES = ('HTTPS_PROXY', 'https_proxy', 'HTTP_PROXY', 'http_proxy')
ALL_PROXIES = ('ALL_PROXY', 'all_proxy')
NO_PROXIES = ('NO_PROXY', 'no_proxy')
# How the run's values start.
SWITCHES = {'auto_proxy': 'data:application/x-ns-proxy-autoconfig,/*counterfoil*/', 'NODE_USE_ENV_PROXY': 'true',
            'PERL_LWP_ENV_PROXY': 'counterfoil', 'MOJO_PROXY': 'counterfoil'}
LOOPBACK_ENTRIES = {'localhost', '127.0.0.1', '::1', '0.0.0.0', '127.0.0.0/8'}  # the run adds them to NO_PROXY
AT_START: dict[bytes, bytes] = vars(os.environ)['_data'].copy()
users: dict[str, str] = {}  # the user's value of each proxy variable that the run has set
users_proxies: set[tuple[str, int]] = set()
restored: set[str] = set()
assigned: dict[str, str | None] = {}  # by the program, through putenv() and unsetenv()
found_unset: set[str] = set()  # so a later value is only a default, as from setdefault() or dotenv


class View(dict[bytes, bytes]):
    """The contents of `os.environ`."""

    def __missing__(self, name: bytes) -> bytes:
        if os.fsdecode(name) in PROXIES:
            found_unset.add(name.decode())
        raise KeyError(name)


VIEW = vars(os.environ)['_data'] = vars(os.environb)['_data'] = View(AT_START)


def shown(name: str) -> str:
    return os.fsdecode(VIEW.get(name.encode(), b''))


def inherited(name: str) -> str:
    return os.fsdecode(AT_START.get(name.encode(), b''))


def is_runs_file(path: str) -> bool:
    return '/counterfoil-run-' in path and path.endswith(('.pem', '/wgetrc'))


def is_deleted_file(path: str) -> bool:
    return is_runs_file(path) and not os.path.exists(path)


def entries(no_proxy: str) -> list[str]:
    return no_proxy.replace(',', ' ').split()


def users_path(path: str) -> str:
    return ':'.join(entry for entry in path.split(':') if HOOKS not in entry)


def users_options(options: str) -> str:
    words = options.split(' ')
    return ' '.join(word for word, following in zip(words, words[1:] + [''])
                    if HOOKS not in word and not (word == '--require' and HOOKS in following))


def show(name: str, value: str) -> None:
    if value:
        VIEW[name.encode()] = os.fsencode(value)
    else:
        VIEW.pop(name.encode(), None)


def read_proxy(url: str) -> tuple[str, int]:
    """The host and port. The port is 0 unless the proxy speaks plain HTTP."""
    scheme, _, rest = url.rpartition('://')
    name, port = split_authority(rest.rpartition('@')[2].partition('/')[0], 80)
    return name, port if scheme.lower() in ('', 'http') else 0


def is_overridden(name: str, value: str | None) -> bool:
    """Whether the program would also have given the variable this value if it had seen the run's."""
    is_default = name in found_unset and bool(value) and value == assigned.get(name)
    return name not in users or value != (users[name] or None) and not is_default


def outranked_ports(scheme: str) -> set[int]:
    """Of the proxies in `os.environ`, if a program that saw the run's lower-case variable would not use them."""
    name = scheme + '_proxy'
    if is_overridden(name, shown(name) or None):
        return set()
    return {read_proxy(url)[1] for url in map(shown, (name, name.upper(), *ALL_PROXIES)) if url}


def read_users_values() -> None:
    for name in PROXIES:
        if any(inherited(name) == run.url for run in runs):
            users[name] = inherited(SAVED + name)
    if users:
        users_proxies.update(read_proxy(url) for url in [*users.values(), *map(inherited, ALL_PROXIES)] if url)
    users.update((name, '') for name, start in SWITCHES.items() if inherited(name).startswith(start))
    users.update((name, inherited(SAVED + name)) for name in NO_PROXIES if is_runs_no_proxy(name))


def is_runs_no_proxy(name: str) -> bool:
    """A script between the run and this process may have set it. Few would list 0.0.0.0, as the run does."""
    added = set(entries(inherited(name))).difference(*(entries(inherited(SAVED + each)) for each in NO_PROXIES))
    return (name.encode() in AT_START and (SAVED + name).encode() in AT_START and added <= LOOPBACK_ENTRIES
            and (not added or '0.0.0.0' in inherited(name) or '127.0.0.0/8' in added))


def hide_variables() -> None:
    for name, remove_hook in (('PYTHONPATH', users_path), ('NODE_OPTIONS', users_options)):
        if HOOKS in inherited(name):
            show(name, remove_hook(inherited(name)))
    read_users_values()
    # Requests to a SOCKS or HTTPS proxy cannot be redirected, so the listener has to stay in front of it.
    if all(port for _, port in users_proxies):
        for name, value in users.items():
            show(name, value)
        for name in PROXIES + NO_PROXIES:
            show(SAVED + name, '')


def show_listener(_: Any) -> None:
    """The program could hand its user's proxy to this library in C, which would then bypass the listener."""
    for name, value in users.items() if users_proxies and runs[0].is_listening() else ():
        if shown(name) == value:
            show(name, inherited(name))


def restore_variables() -> None:
    """Once the run's listener has closed, gives the user's values back to the real environment too."""
    if runs[0].is_listening():
        return
    values = {name: inherited(SAVED + name) for name, value in os.environ.items() if is_deleted_file(value)}
    values.update((name, value) for name, value in users.items()
                  if name not in restored and shown(name) in (value, inherited(name)))
    restored.update(values)
    for name, value in values.items():
        os.environ[name] = value
        if not value:
            del os.environ[name]


def patch_urllib(request: Any) -> None:
    """Most clients read the proxy variables through this module, and the CA variables right after."""
    def prepare() -> None:
        restore_variables()
        for scheme in ('http', 'https'):
            if 0 in outranked_ports(scheme) and runs[0].is_listening():
                show(scheme + '_proxy', inherited(scheme + '_proxy'))

    before(request, 'getproxies', prepare)
    before(request, 'getproxies_environment', prepare)
