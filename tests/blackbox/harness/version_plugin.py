"""Gives tests their `file_version` parameter, if they run with both kinds of key."""
import fnmatch
import pathlib

import pytest

from .versions import Version

ON_BOTH_KEYS = ('blackbox/accounts/*', 'blackbox/approvals/*', 'blackbox/audit/*', 'blackbox/durability/*',
                'blackbox/proxy/*', 'blackbox/recovery/*', 'blackbox/config/*profile*', 'cluster/test_backup.py',
                'cluster/test_migrate.py', 'interop/test_gitea_profile.py')


def pytest_configure(config):
    config.addinivalue_line('markers', 'idempotency_keys: the harness adds no business keys')
    config.addinivalue_line('markers', 'business_keys: runs only with the business keys that the harness adds')
    config.addinivalue_line('markers', 'second_kind_of_key: set by the harness, so that a sample can thin it')


@pytest.hookimpl(tryfirst=True)  # before any fixture starts a gateway
def pytest_runtest_setup(item):
    Version.default = Version.BY_IDEMPOTENCY_KEY


def pytest_generate_tests(metafunc):
    test = metafunc.definition
    if 'file_version' not in metafunc.fixturenames or not is_among(test.path, ON_BOTH_KEYS):
        return
    keeps_its_keys = test.get_closest_marker('idempotency_keys')
    cases = []
    if not test.get_closest_marker('business_keys'):
        cases.append(pytest.param(Version.BY_IDEMPOTENCY_KEY, id='by_idempotency_key',
                                  marks=[] if keeps_its_keys else pytest.mark.second_kind_of_key))
    if not keeps_its_keys:
        cases.append(pytest.param(Version.BY_BUSINESS_KEY, id='by_business_key'))
    metafunc.parametrize('file_version', cases, indirect=True)


def is_among(path: pathlib.Path, patterns: tuple[str, ...]) -> bool:
    return any(fnmatch.fnmatch(str(path), f'*/tests/{pattern}') for pattern in patterns)


@pytest.fixture(scope='module')
def file_version(request):
    """For `Gate(version=…)`. Settings that have a `version` are used as they are."""
    return getattr(request, 'param', Version.default)
