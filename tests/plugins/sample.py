"""Selects the samples that CI runs.

--one-in keeps one test in N. A test's name alone decides, so adding others does not change the sample.
--cases keeps every test function, with at most N of its cases. Another --rotation selects others.
"""
import collections
import hashlib
import zlib

import pytest


def pytest_addoption(parser):
    parser.addoption('--one-in', type=int, default=1, metavar='N', help='run a fixed sample of one test in N')
    parser.addoption('--cases', type=int, metavar='N', help='run at most N cases of each test function')
    parser.addoption('--rotation', default='', metavar='TEXT', help='decides which cases --cases selects')


def surplus_cases(items, limit, rotation):
    functions = collections.defaultdict(list)
    for item in sorted(items, key=lambda item: hashlib.sha256(f'{rotation} {item.nodeid}'.encode()).digest()):
        if not item.get_closest_marker('every_case'):
            functions[item.nodeid.partition('[')[0]].append(item)
    return {item for cases in functions.values() for item in cases[limit:]}


@pytest.hookimpl(trylast=True)  # after -m and -k
def pytest_collection_modifyitems(config, items):
    dropped = {item for item in items if zlib.crc32(item.nodeid.encode()) % config.option.one_in}
    if config.option.cases:
        dropped |= surplus_cases(items, config.option.cases, config.option.rotation)
    config.hook.pytest_deselected(items=list(dropped))
    items[:] = [item for item in items if item not in dropped]
