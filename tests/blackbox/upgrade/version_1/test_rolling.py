"""Three gateways on PostgreSQL go from release 0.6.0 to this one, and then from a version 1 file to version 2."""
import pytest

from .. import test_rolling as later
from ..test_rolling import gateways, pytestmark  # noqa: F401


@pytest.mark.parametrize('release, rules', [('0.6.0', 'undeclared: protect'), ('0.6.0', 'undeclared: record')])
def test_both_releases_and_both_files_execute_each_write_once(gateways, api, release):  # noqa: F811
    later.test_both_releases_and_both_files_execute_each_write_once(gateways, api, release)
