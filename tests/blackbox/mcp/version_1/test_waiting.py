"""A tool without an action, after its user has stopped it."""
import json
import sys

from harness import mcp_steps
from harness.mcp import operation, outcome

from ..test_waiting import NO_WAIT, cancel


def test_a_stopped_write_is_neither_repeated_nor_left_to_an_operator(host):
    client = host.attach('--wrap', '--', sys.executable, '-IS', mcp_steps.__file__, host.home)
    assert outcome(client.call(meta=NO_WAIT)) == 'running'
    follow_up = client.begin(meta={'progressToken': 1})
    assert outcome(client.call(meta={'io.counterfoil/wait': 0.1})) == 'running'
    cancel(client, follow_up, 'User pressed Stop')
    retry = client.call()
    assert retry['isError'] and operation(retry)['state'] == 'failed' and 'user stopped' in json.dumps(retry)
    assert host.effects() == 1 and not (host.home / 'finished').exists()
    host.release()
    again = client.call(counterfoil_operation=operation(retry)['id'], counterfoil_retry='again')
    assert (outcome(again), host.effects()) == ('created', 2)
