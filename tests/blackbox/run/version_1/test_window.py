"""A held retry restarts the repeat window of a guarded write, and of no other."""
import pytest

from harness.clock import stored_seconds
from harness.mcp import outcome
from harness.remote_mcp import RemoteClient
from harness.upstream import Hold, answer, drop, held

from .test_once import client_of
from .test_report import settled
from .test_task import without_key

WINDOW = stored_seconds(3)
GUARD = ('--guard', 'POST /x*')


@pytest.fixture
def options(shell, clock):
    """Those of every run."""
    shell.use(clock)
    return shell.configure(repeat_window=f'{WINDOW}s', limits={'max_response': '1KiB'})


def keep_retrying(clock, retry):
    """The results of three retries. Only the last comes after the first window."""
    results = []
    for _ in range(3):
        clock.advance_stored(WINDOW * 0.35)
        results.append(retry())
    return results


def lose_response(shell, client, path, response=None):
    """The write succeeds after its client has left."""
    hold = Hold()
    client.server.plan(path, held(hold, response))
    connection = client.begin(path)
    hold.wait_entered()
    connection.close()
    hold.release()
    settled(shell)


def test_guarded_write_is_held_until_its_retries_pause(shell, plain, clock, options):
    """Its response was delivered, lost, lost by another credential, or lost and too large to store."""
    def retry():
        return [client.send('/x')[0], client.send('/x-lost')[0],
                client.send('/x-token', Authorization='Bearer new')[0], client.send('/x-large')[0]]
    client = client_of(shell, plain, *options, *GUARD)
    client.send('/x')
    lose_response(shell, client, '/x-lost')
    lose_response(shell, client, '/x-token')
    lose_response(shell, client, '/x-large', answer(201, body=b'x' * 5000))
    keep_retrying(clock, retry)
    assert 'each one extends' in client.held('/x') and plain.effects() == 4
    client.send('/other')  # its claim is stored after the last hold
    clock.advance_stored(WINDOW + 0.1)
    assert retry() == [201] * 4


def test_retries_keep_the_write_beyond_its_retention(shell, plain, clock):
    shell.use(clock)
    options = shell.configure(repeat_window=f'{WINDOW}s', tokens={'retention': f'{WINDOW}s'})
    client = client_of(shell, plain, *options, *GUARD)
    client.send('/x')
    assert all('obj_1' in each for each in keep_retrying(clock, lambda: client.held('/x'))) and plain.effects() == 1


def test_unguarded_write_runs_after_its_window(shell, plain, clock, options):
    """Its own refusals do not extend it, and neither do those of a run with --guard."""
    def retry():
        assert guarded.held('/x-lost')
        return [client.send(path)[0] for path in ('/x-lost', '/x-unknown')]
    client, guarded = client_of(shell, plain, *options), client_of(shell, plain, *options, *GUARD)
    lose_response(shell, client, '/x-lost')
    plain.plan('/x-unknown', drop())
    client.send('/x-unknown')
    results = keep_retrying(clock, retry)
    assert (results[0], results[2]) == ([409, 409], [201, 201])


@without_key
def test_retries_after_a_replay_by_a_task(shell, plain, clock, options):
    """The second run has another credential."""
    for token in ('first', 'second'):
        client = client_of(shell, plain, *options, *GUARD, token=token, task='job')
        assert client.send('/x')[0] == 201
    assert keep_retrying(clock, lambda: client.send('/x')[0]) == [409] * 3 and plain.effects() == 1


def test_guarded_tool(shell, remote, clock, options):
    """The rule is the same for tool calls."""
    client = RemoteClient(shell.open('--host', remote.host, *options), remote).connect()
    client.call()
    assert keep_retrying(clock, lambda: outcome(client.call())) == ['possible-repeat'] * 3 and remote.calls() == 1
