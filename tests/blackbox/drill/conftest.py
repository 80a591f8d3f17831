import pytest

from harness.drilled import User


@pytest.fixture
def user(tmp_path):
    with User(tmp_path) as user:
        yield user
