"""Gives the user's environment variables back once a run has ended."""
from __future__ import annotations

import os

from .hosts import runs

PROXIES = ('HTTPS_PROXY', 'https_proxy', 'HTTP_PROXY', 'http_proxy')


def is_runs_file(path: str) -> bool:
    return '/counterfoil-run-' in path and path.endswith(('.pem', '/wgetrc'))


def is_deleted_file(path: str) -> bool:
    return is_runs_file(path) and not os.path.exists(path)


def restore_variables() -> None:
    """Gives the user's values back to the variables that name an ended run's listener or files."""
    ended = [run.url for run in runs if not run.is_live()]
    if not ended:
        return
    stale = [name for name, value in os.environ.items() if value in ended or is_deleted_file(value)]
    if any(name.upper().endswith('_PROXY') for name in stale):
        stale += [name for name in ('NO_PROXY', 'no_proxy') if 'COUNTERFOIL_SAVED_' + name in os.environ]
    for name in stale:
        if 'COUNTERFOIL_SAVED_' + name in os.environ:
            os.environ[name] = os.environ['COUNTERFOIL_SAVED_' + name]
        else:
            os.environ.pop(name, None)
