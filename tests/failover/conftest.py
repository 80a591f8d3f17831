import resource

import pytest


@pytest.fixture(scope='session', autouse=True)
def many_connections():
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(hard, 8192), hard))


def pytest_addoption(parser):
    parser.addoption('--seed', type=int, default=1, help='selects the requests and the order of faults')
    parser.addoption('--keys', type=int, default=2000, help='minimum number of idempotency keys')
    parser.addoption('--failovers', type=int, default=2, help='number of database failovers')
