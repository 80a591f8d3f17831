"""A model retries the failed calls of real MCP servers: bare, and wrapped with a profile in each of the three ways.

The tests of one server and way share its process, so use `--dist loadgroup` with `-n`.
"""
import pytest

from .apis.base import Reply
from .mcp_servers import SERVERS, WAYS, connect, declare
from .relay import LOST_RESPONSE

TOO_MANY = Reply(429, {'ok': False, 'error': 'ratelimited', 'message': 'Slow down.'}, {'Retry-After': '1'})
CONNECTIONS = [pytest.param((name, way), id=f'{name}-{way}', marks=pytest.mark.xdist_group(f'mcp-{name}-{way}'))
               for name in SERVERS for way in WAYS]


@pytest.fixture(scope='module', params=CONNECTIONS)
def connection(request, tmp_path_factory):
    name, way = request.param
    with connect(SERVERS[name], way, tmp_path_factory.mktemp(f'{name}-{way}'), declare) as model:
        yield model


@pytest.fixture
def model(connection):
    connection.forget()
    return connection


def times_out(model):
    """The API executes the write, and its load balancer answers."""
    def fault(request):
        model.api.respond(request)
        return Reply(504, {'message': 'Gateway Timeout'})
    return fault


@pytest.mark.parametrize('fault', ['504', LOST_RESPONSE])
def test_retry_succeeds_with_one_effect_and_no_confirmation(model, fault):
    """The fault lasts for the whole call, or the gateway's own resend to Resend would hide it from the model."""
    check_retry(model, fault, is_probed_at_once=not model.is_bare and model.server.profile != 'resend')


def check_retry(model, fault, is_probed_at_once):
    with model.account.failing(times_out(model) if fault == '504' else fault, is_lasting=True):
        first = model.write(fault)
    assert len(model.effects) == 1 and model.has_succeeded(first) == is_probed_at_once
    assert is_probed_at_once or model.has_succeeded(model.write(fault))
    # An enclosing run cannot tell the server's emails from the agent's own, of which two equal ones may be wanted.
    is_unprotected = model.is_bare or (model.server.profile, model.way) == ('resend', 'run-outside')
    assert len(model.effects) == (2 if is_unprotected else 1)


def test_equal_calls_after_a_result_are_both_made(model):
    assert all(model.has_succeeded(model.write('twice')) for _ in range(2)) and len(model.effects) == 2


def test_retry_after_429_is_sent_again(model):
    with model.account.failing(lambda request: TOO_MANY, is_lasting=True):
        model.write('limited')
    assert not model.effects
    assert model.has_succeeded(model.write('limited')) and len(model.effects) == 1
