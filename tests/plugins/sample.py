"""Selects a sample of the tests. Another --rotation selects another, and every test is in some.

--cases keeps every test function, with at most N of its cases unless it is marked every_case.
The cases' names decide, so adding a test changes no other function's sample.
--one-in keeps every Nth test, so each sample takes the same share of each file and each function.
A test that runs with both kinds of key is in every sample with business keys. A quarter of them also run with
idempotency keys, except in rotation 0, which `make test` uses.
"""
import argparse
import collections
import hashlib

import pytest


def positive(text):
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f'{text!r} is not a positive number')
    return int(text)


def pytest_addoption(parser):
    parser.addoption('--one-in', type=positive, default=1, metavar='N', help='run one test in N')
    parser.addoption('--cases', type=positive, metavar='N', help='run at most N cases of each test function')
    parser.addoption('--rotation', default='', metavar='HASH', help='selects the sample; see tools/rotation')


@pytest.hookimpl(trylast=True)  # after -m and -k
def pytest_collection_modifyitems(config, items):
    def draw(name):
        return int.from_bytes(hashlib.sha256(f'{config.option.rotation} {name}'.encode()).digest(), 'big')

    functions = collections.defaultdict(list)
    for item in sorted(items, key=lambda item: draw(item.nodeid)):
        name = item.nodeid.partition('[')[0]
        if not is_second_case(item):
            functions[name].append(item)
        elif has_second_case(name, config.option):
            functions[f'{name} second'].append(item)  # so that it takes no first case's place
    candidates = [item for name in sorted(functions) for item in first_cases(functions[name], config.option.cases)]
    step = min(config.option.one_in, len(candidates)) or 1  # pytest fails a run without tests
    kept = set(candidates[draw('offset') % step::step])
    config.hook.pytest_deselected(items=[item for item in items if item not in kept])
    items[:] = [item for item in items if item in kept]


def is_sample(option: argparse.Namespace) -> bool:
    return option.one_in > 1 or bool(option.cases)


def is_fixed(option: argparse.Namespace) -> bool:
    return int(option.rotation or '0', 16) == 0


def turns_to_wait(function: str, option: argparse.Namespace, one_in: int) -> int:
    """0 if the function is in this rotation's share."""
    return (hashlib.sha256(function.encode()).digest()[0] + int(option.rotation or '0', 16)) % one_in


def is_second_case(item: pytest.Item) -> bool:
    return bool(item.get_closest_marker('second_kind_of_key'))


def has_second_case(function: str, option: argparse.Namespace) -> bool:
    return not is_sample(option) or (not is_fixed(option) and turns_to_wait(function, option, 4) == 0)


def first_cases(cases, limit):
    required = [item for item in cases if item.get_closest_marker('every_case')]
    return required + [item for item in cases if not item.get_closest_marker('every_case')][:limit]
