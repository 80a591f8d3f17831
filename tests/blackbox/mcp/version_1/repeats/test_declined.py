"""A call that the user declined runs again, but only if nothing suggests that it took effect."""
import json

import pytest

from harness.mcp import outcome
from harness.waiting import WAIT_SECONDS, eventually

from .steps import GUARDED, HELD, runs, start, wait_end


def respond(client, action):
    while (message := json.loads(client.lines.get(timeout=WAIT_SECONDS))).get('method') != 'elicitation/create':
        client.unclaimed.append(message)
    client.send(id=message['id'], result={'action': action})


def converse(client, *actions, **arguments):
    id = client.begin(GUARDED, {'progressToken': 1}, elicit=len(actions), **arguments)
    for action in actions:
        respond(client, action)
    return outcome(client.result(id))


def test_declined_call_runs_until_it_is_accepted(host, client):
    assert [converse(client, action) for action in ('decline', 'cancel', 'accept')] == ['created'] * 3
    assert (outcome(client.call(GUARDED, elicit=1)), host.effects()) == (HELD, 3)


@pytest.mark.parametrize('actions, arguments', [(['accept', 'decline'], {}), (['decline', 'accept'], {}),
                                                (['decline'], {'progress': 1})])
def test_call_that_may_have_done_some_work_is_held(host, client, actions, arguments):
    converse(client, *actions, **arguments)
    assert (outcome(client.call(GUARDED, elicit=len(actions), **arguments)), host.effects()) == (HELD, 1)


def test_declined_call_whose_result_was_lost_is_replayed(host, client):
    id = start(host, client, GUARDED, elicit=1)
    host.release()
    respond(client, 'decline')
    wait_end(host, id)
    assert (outcome(client.call(GUARDED, hold=1, elicit=1)), host.effects()) == ('replayed', 1)


def test_question_of_a_parallel_call_does_not_count(host, client):
    silent = client.begin(GUARDED, hold=1)
    eventually(host.effects)
    assert converse(client, 'decline') == 'created'
    host.release()
    client.result(silent)
    assert (outcome(client.call(GUARDED, hold=1)), runs(host, GUARDED)) == (HELD, 2)
