"""Gives tests their `file_version` parameter, if they run with both kinds of key or on both versions of the file.

It also marks the suites of version 1's own features, which a sample thins.
"""
import fnmatch
import pathlib

import pytest

from .versions import Version

ON_BOTH_KEYS = ('blackbox/accounts/*', 'blackbox/approvals/*', 'blackbox/audit/*', 'blackbox/durability/*',
                'blackbox/proxy/*', 'blackbox/recovery/*', 'blackbox/config/*profile*', 'cluster/test_backup.py',
                'cluster/test_migrate.py')
ON_BOTH_VERSIONS = ('blackbox/mcp/test_backup.py', 'interop/profiles/*', 'interop/test_gitea_profile.py')


def pytest_configure(config):
    config.addinivalue_line('markers', 'version_1(reason): tests behaviour that version 2 does not have')
    config.addinivalue_line('markers', 'idempotency_keys: on version 2, the harness adds no business keys')
    config.addinivalue_line('markers', 'business_keys: runs only with the business keys that the harness adds')
    config.addinivalue_line('markers', 'second_kind_of_key: set by the harness, so that a sample can thin it')
    config.addinivalue_line('markers', 'on_version(number): set by the harness, so that a sample can select one')
    config.addinivalue_line('markers', 'version_1_suite: set by the harness, so that a sample can thin it')


@pytest.hookimpl(tryfirst=True)  # before any fixture starts a gateway
def pytest_runtest_setup(item):
    Version.default = Version.ONE if uses_version_1(item.path) else Version.TWO_BY_IDEMPOTENCY_KEY


def uses_version_1(path: pathlib.Path) -> bool:
    return 'version_1' in path.parent.parts[-2:]


def pytest_generate_tests(metafunc):
    test = metafunc.definition
    if 'file_version' not in metafunc.fixturenames or test.get_closest_marker('version_1'):
        return
    keeps_its_keys = test.get_closest_marker('idempotency_keys')
    if is_among(test.path, ON_BOTH_VERSIONS):
        cases = [case(Version.ONE), case(Version.TWO_BY_IDEMPOTENCY_KEY if keeps_its_keys else Version.TWO)]
    elif is_among(test.path, ON_BOTH_KEYS) and not uses_version_1(test.path):
        cases = []
        if not test.get_closest_marker('business_keys'):
            cases.append(pytest.param(Version.TWO_BY_IDEMPOTENCY_KEY, id='by_idempotency_key',
                                      marks=[] if keeps_its_keys else pytest.mark.second_kind_of_key))
        if not keeps_its_keys:
            cases.append(pytest.param(Version.TWO, id='by_business_key'))
    else:
        return
    metafunc.parametrize('file_version', cases, indirect=True)


def is_among(path: pathlib.Path, patterns: tuple[str, ...]) -> bool:
    return any(fnmatch.fnmatch(str(path), f'*/tests/{pattern}') for pattern in patterns)


def pytest_collection_modifyitems(items):
    """A single case can be marked version_1 too."""
    items[:] = [item for item in items if not item.get_closest_marker('version_1')
                or all(mark.args == (1,) for mark in item.iter_markers('on_version'))]
    for item in items:
        if uses_version_1(item.path):
            item.add_marker('version_1_suite')


def case(version):
    return pytest.param(version, id=f'version_{version.number}', marks=pytest.mark.on_version(version.number))


@pytest.fixture(scope='module')
def file_version(request):
    """For `Gate(version=…)`. Settings that have a `version` are used as they are."""
    return getattr(request, 'param', Version.default)
