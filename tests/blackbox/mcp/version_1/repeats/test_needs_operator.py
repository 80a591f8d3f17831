"""Which unknown tool calls ask for an operator."""
import json
import signal

from harness.waiting import eventually

from .steps import GUARDED, REPEATABLE, offer, start


def test_calls_that_a_crash_interrupted(host):
    offer(host, {'name': 'set_label', 'annotations': {'idempotentHint': True}}, {'name': REPEATABLE}, {'name': GUARDED})
    client = host.connect()
    ids = [start(host, client, tool) for tool in ('set_label', REPEATABLE, GUARDED)]
    host.stop_gateway(signal.SIGKILL)
    assert host.connect().call('look')

    def shown():
        return [json.loads(host.run('op', 'show', id, '--json').stdout) for id in ids]
    eventually(lambda: {found['state'] for found in shown()} == {'unknown'})
    assert [(found['needs_operator'], bool(found['blocks_until'])) for found in shown()] == [
        (False, True), (True, True), (True, False)]
    assert '2 to resolve (1 more needs no action)' in host.run('status').stdout
