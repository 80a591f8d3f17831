"""Makes collection cheaper, since every worker collects all tests."""
import contextlib
import fcntl
import gc

import pytest


@pytest.hookimpl(hookwrapper=True)
def pytest_collection():
    """The collected tests live until the process ends, so the garbage collector need not visit them."""
    gc.disable()
    yield
    gc.freeze()
    gc.enable()


@pytest.hookimpl(hookwrapper=True)
def pytest_make_collect_report(collector):
    """Without this lock, all workers would compile a file at once, before any had cached it."""
    if not isinstance(collector, pytest.Module):
        yield
        return
    with collector.path.open() as file:
        with contextlib.suppress(OSError):  # NFS locks only files that are open for writing
            fcntl.flock(file, fcntl.LOCK_EX)
        yield
