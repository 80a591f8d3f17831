"""The README and tutorials of release 0.6.0, and each release's version 1 examples, work unchanged."""
from itertools import product

import pytest

from .. import test_released_readme as later
from ..test_released_readme import project, readme  # noqa: F401


@pytest.fixture
def release():
    return '0.6.0'


def test_each_invoice_is_paid_once(release, readme, sandbox, project):  # noqa: F811
    later.test_each_invoice_is_paid_once(release, readme, sandbox, project)


@pytest.mark.slow
def test_the_drills_give_the_same_verdicts(readme, project):  # noqa: F811
    later.test_the_drills_give_the_same_verdicts(readme, project)


@pytest.mark.long  # it builds the release
@pytest.mark.parametrize('gateway', ['local', 'central'])
def test_a_readers_file_and_payments_outlive_the_upgrade(old_program, readme, sandbox, project, gateway):  # noqa: F811
    later.test_a_readers_file_and_payments_outlive_the_upgrade(old_program, readme, sandbox, project, gateway)


@pytest.mark.parametrize('release, name', [each for each in product(later.PAYMENTS, later.EXAMPLES)
                                           if not later.has_version_2(*each)])
def test_an_example_is_valid(tmp_path, release, name):
    later.assert_accepted(tmp_path, release, name, 'check')


@pytest.mark.slow
@pytest.mark.parametrize('name', later.TUTORIALS)
def test_a_tutorial_prints_what_it_did(tmp_path, sandbox, release, name):
    later.test_a_tutorial_prints_what_it_did(tmp_path, sandbox, release, 'lessons', name)
