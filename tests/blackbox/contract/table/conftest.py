import pytest

from harness.clock import RealClock
from run.conftest import one_system_root  # noqa: F401

pytest.register_assert_rewrite(f'{__package__}.job', f'{__package__}.rules')

from .entrances import ENTRANCES  # noqa: E402
from .model import ACTIONS, CONFIRM, Model  # noqa: E402


@pytest.fixture(scope='module', params=list(ENTRANCES))
def confirming(request, tmp_path_factory):
    name = request.param
    hosts = {'chat': {'unique': CONFIRM, 'upstream': 'other'}} if 'hosts' in ENTRANCES[name].features else {}
    started = ENTRANCES[name](tmp_path_factory.mktemp(name), RealClock(), ACTIONS | hosts,
                              tokens={'max_wait': '2s'}, mcp={'wait': '3s'})
    try:
        started.start()
        yield started
    finally:
        started.stop()


@pytest.fixture
def model(confirming):
    yield Model(confirming)
    confirming.end_clients()
