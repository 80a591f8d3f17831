import pytest

from newcomer.steps import Newcomer


@pytest.fixture
def user(tmp_path):
    with Newcomer(tmp_path) as user:
        yield user
