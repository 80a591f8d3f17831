"""How long the gateway keeps a run in memory. After that, the run's report comes from the store, and is partial."""
import pytest

from harness.client import Connection

from .files import ACTIONS


@pytest.fixture
def proxy(start, clock):
    return start(env=clock.env, threads=1, actions={'bill': ACTIONS['bill']}, limits={'idle_timeout': '1h'})


def is_in_memory(agent, connections=1):
    """Asks for the final report, as `run --gateway` does."""
    with Connection(agent.proxy.port) as connection:
        report = connection.request('POST', f'/.counterfoil/run?connections={connections}', agent.lines).json()
    assert report['writes'] == connections
    return not report['partial']


def wait_until_released(agent, clock, seconds):
    def is_released():
        clock.advance(seconds)
        assert agent.restart().send('/', method='GET')  # lets the worker see the new time
        return not is_in_memory(agent)
    assert any(is_released() for _ in range(10))


def test_ended_run_is_released_and_others_stay(proxy, api, clock):
    ended, idle, resumed, connected = (proxy.agent() for _ in range(4))
    with connected.begin('/bill', invoice='connected') as connection:
        assert connection.read_response().status == 201
        for agent in ended, idle, resumed:
            agent.send('/bill', invoice=agent.attempt)
        with clock.paused():
            assert all(is_in_memory(agent) for agent in (ended, ended, resumed, connected))
            resumed.send('/bill', invoice='resumed')
        wait_until_released(ended, clock, 5)
        assert is_in_memory(idle) and is_in_memory(resumed, 2) and is_in_memory(connected)
    assert ended.send('/bill', invoice=ended.attempt) == 'obj_2'
    assert api.effects('/bill') == 5


def test_idle_run_is_released_after_ten_minutes(proxy, clock):
    idle, *witnesses = (proxy.agent() for _ in range(3))
    idle.send('/bill')
    for witness, seconds in zip(witnesses, (5, 601)):
        witness.send('/bill', invoice=witness.attempt)
        assert is_in_memory(witness)
        wait_until_released(witness, clock, seconds)
    assert not is_in_memory(idle)
