"""Keeps the run's CA variables from overriding the roots that a client chose in its code or its configuration file."""
from __future__ import annotations

import os

from .hosts import find_run, name_of
from .patching import put
from .variables import AT_START, SAVED, inherited, is_overridden, is_runs_file, shown

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any


def is_added(name: str) -> bool:
    """Whether the variable is set only because of the run. A filtered environment may have lost the saved values."""
    is_complete = b'COUNTERFOIL_RUN' in AT_START or b'COUNTERFOIL_SAVED_NO_PROXY' in AT_START
    return is_runs_file(os.environ.get(name, '')) and is_complete and not inherited(SAVED + name)


def patch_requests(sessions: Any) -> None:
    """requests prefers its variables to `Session.verify`, even to False. The run's proxy still outranks a session's."""
    original = sessions.Session.merge_environment_settings

    def merge_environment_settings(self: Any, url: Any, proxies: Any, stream: Any, verify: Any, cert: Any) -> Any:
        if verify is None and self.verify is not True and is_added('REQUESTS_CA_BUNDLE') and is_added('CURL_CA_BUNDLE'):
            verify = self.verify
        if self.trust_env and self.proxies and proxies is not None:
            parts = sessions.urlparse(url)
            name = parts.scheme + '_proxy'
            run = find_run(name_of(parts.hostname), parts.port or (80 if parts.scheme == 'http' else 443), True)
            if run and not is_overridden(name, shown(name) or None):
                run.require_live()
                proxies = {parts.scheme: run.url, **proxies}
        return original(self, url, proxies, stream, verify, cert)

    put(sessions.Session, 'merge_environment_settings', merge_environment_settings)


def patch_pip(_: Any) -> None:
    """Without `cert` in pip.conf, pip then reads the variables of requests."""
    if is_added('PIP_CERT'):
        del os.environ['PIP_CERT']


def patch_botocore(providers: Any) -> None:
    """Without `ca_bundle` in its configuration file, botocore then reads REQUESTS_CA_BUNDLE."""
    original = providers.EnvironmentProvider.provide

    def provide(self: Any) -> Any:
        value = original(self)
        return None if value == os.environ.get('AWS_CA_BUNDLE') and is_added('AWS_CA_BUNDLE') else value

    put(providers.EnvironmentProvider, 'provide', provide)
