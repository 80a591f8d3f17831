"""Gives the tests that run on both versions of the configuration file their `file_version` parameter."""
import fnmatch

import pytest

from .versions import Version

ON_BOTH_VERSIONS = ('blackbox/approvals/*', 'blackbox/audit/*', 'blackbox/durability/*', 'blackbox/recovery/*',
                    'blackbox/config/*profile*', 'blackbox/mcp/test_backup.py', 'cluster/test_backup.py',
                    'cluster/test_migrate.py', 'interop/profiles/*', 'interop/test_gitea_profile.py')


def pytest_configure(config):
    config.addinivalue_line('markers', 'version_1(reason): tests behaviour that version 2 does not have')
    config.addinivalue_line('markers', 'idempotency_keys: on version 2, the harness adds no business keys')
    config.addinivalue_line('markers', 'on_version(number): set by the harness, so that a sample can select one')


def pytest_generate_tests(metafunc):
    test = metafunc.definition
    if 'file_version' not in metafunc.fixturenames or test.get_closest_marker('version_1'):
        return
    if any(fnmatch.fnmatch(str(test.path), f'*/tests/{pattern}') for pattern in ON_BOTH_VERSIONS):
        two = Version.TWO_BY_IDEMPOTENCY_KEY if test.get_closest_marker('idempotency_keys') else Version.TWO
        metafunc.parametrize('file_version', [case(Version.ONE), case(two)], indirect=True)


def pytest_collection_modifyitems(items):
    """A single case can be marked version_1 too."""
    items[:] = [item for item in items if not item.get_closest_marker('version_1')
                or all(mark.args == (1,) for mark in item.iter_markers('on_version'))]


def case(version):
    return pytest.param(version, id=f'version_{version.number}', marks=pytest.mark.on_version(version.number))


@pytest.fixture(scope='module')
def file_version(request):
    """For `Gate(version=…)`. Without a parameter, the test's settings are used as they are."""
    return getattr(request, 'param', Version.ONE)
