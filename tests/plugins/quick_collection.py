"""Keeps the garbage collector away from the collected tests, which live until the process ends."""
import gc

import pytest


@pytest.hookimpl(hookwrapper=True)
def pytest_collection():
    gc.disable()
    yield
    gc.freeze()
    gc.enable()
