"""Keeps one test in N. A test's name alone decides, so adding others does not change the sample."""
import zlib

import pytest


def pytest_addoption(parser):
    parser.addoption('--one-in', type=int, default=1, metavar='N', help='run a fixed sample of one test in N')


@pytest.hookimpl(trylast=True)  # after -m and -k
def pytest_collection_modifyitems(config, items):
    kept, dropped = [], []
    for item in items:
        (dropped if zlib.crc32(item.nodeid.encode()) % config.option.one_in else kept).append(item)
    config.hook.pytest_deselected(items=dropped)
    items[:] = kept
