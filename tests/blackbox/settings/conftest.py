import pytest

from harness.ports import release_all
from run.conftest import one_system_root  # noqa: F401


@pytest.fixture(autouse=True)
def ports_of_one_test():
    """The table would otherwise keep thousands of sockets until its file ends."""
    yield
    release_all()
