"""An error may come after the effect: which retries are held, and what the model is told."""
import pytest

from harness.mcp import outcome, text

from .steps import GUARDED, HELD, confirm, lose, runs

SETS_STATE = 'update_inventory'
ERRORS = {'tool': {'result': {'content': [{'type': 'text', 'text': '504'}], 'isError': True}},
          'rpc': {'error': {'code': -32603, 'message': '504'}}}


def attempt(client, tool=SETS_STATE, **arguments):
    """'ran', or the text of the hold."""
    result = client.receive(client.begin(tool, **arguments)).get('result')
    return text(result) if result and outcome(result) == HELD else 'ran'


@pytest.mark.parametrize('error', ERRORS)
def test_tool_that_sets_state_is_held_once_after_each_error(host, client, error):
    first, held, second, held_again = (attempt(client, reply=ERRORS[error]) for _ in range(4))
    assert first == second == 'ran' and host.effects() == 2
    for hold in (held, held_again):
        assert 'may have taken effect' in hold and 'again also runs it' in hold and '504' in hold


@pytest.mark.slow
def test_one_hold_counts_for_every_connection_and_after_another_write(host, client):
    attempt(client, reply=ERRORS['tool'])
    client.call('write')
    assert [attempt(host.connect(), reply=ERRORS['tool']) == 'ran' for _ in range(2)] == [False, True]


def test_parallel_retry_does_not_pass_the_hold(host, client):
    attempt(client, reply=ERRORS['tool'])
    call = ('{"jsonrpc":"2.0","id":"%s","method":"tools/call","params":{"name":"update_inventory","arguments":'
            '{"reply":{"result":{"content":[{"type":"text","text":"504"}],"isError":true}}}}}')
    client.send_line((call % 'a' + '\n' + call % 'b').encode())
    first, second = client.result('a'), client.result('b')
    assert ([outcome(first), outcome(second)], host.effects()) == ([HELD] * 2, 1)
    assert (outcome(confirm(client, second)), host.effects()) == ('created', 2)


def test_replayed_error_does_not_use_up_the_hold(host, client):
    lose(host, client, SETS_STATE, reply=ERRORS['tool'])
    replay, held = (client.call(SETS_STATE, hold=1, reply=ERRORS['tool']) for _ in range(2))
    assert (outcome(replay), outcome(held), host.effects()) == ('replayed', HELD, 1)
    assert 'may have taken effect' in replay['content'][0]['text']


@pytest.mark.parametrize('options, arguments', [
    ([], {}), ([], {'reply': {'error': {'code': -32601, 'message': 'Method not found'}}}),
    (['--repeatable', SETS_STATE], {'reply': ERRORS['tool']})])
def test_no_hold_after_success_or_rejection_or_with_a_pattern(host, options, arguments):
    client = host.connect(*options)
    assert [attempt(client, **arguments) for _ in range(2)] == ['ran'] * 2 and host.effects() == 2


@pytest.mark.parametrize('reply', [*ERRORS.values(), {'result': {'content': [{'type': 'text', 'text': 'ok: false'}]}}])
def test_hold_of_a_guarded_tool_claims_no_state(host, client, reply):
    _, *holds = (attempt(client, GUARDED, reply=reply) for _ in range(3))
    for hold in holds:
        assert 'may have taken effect' in hold and 'state:' not in hold and 'also runs it' not in hold
    assert runs(host, GUARDED) == 1
