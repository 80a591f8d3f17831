"""Partial and unread MCP messages count against limits.memory."""
import contextlib
import json
import sys

import pytest

from harness.mcp import SERVER, outcome, text
from harness.mcp_http import event
from harness.metrics import sample
from harness.waiting import eventually

BUDGET, LARGE = 2 << 20, 300_000


@pytest.fixture
def attach(site, clock):
    site.use(clock)
    site.start(limits={'memory': '2MiB'}, child={'command': [sys.executable, '-IS', str(SERVER), str(site.home)]})
    return lambda: site.connect('--data', site.data, '--name', 'child')


@contextlib.contextmanager
def alone(site, clock):
    """A message over the budget passes only while nothing else is charged, not even a poll of the dispatcher."""
    with clock.paused():
        site.gate.wait_gauge('memory_used_bytes', 0)
        yield


def exhaust(site, client, size=BUDGET):
    """Leaves a line unfinished. While the gateway is otherwise idle, it may take the whole budget."""
    client.process.stdin.write(b' ' * size)
    client.process.stdin.flush()
    eventually(lambda: sample(site.gate, 'memory_used_bytes') >= size)


def test_stdio_messages_are_refused_until_memory_is_free(site, clock, attach):
    greedy, client = attach(), attach()
    for each in greedy, client:
        each.request('ping')
    with alone(site, clock):
        exhaust(site, greedy)
    assert 'limits.memory' in client.receive(client.begin('look', note='x' * LARGE))['error']['message']
    assert site.effects() == 0
    for order in {}, {'id_last': 1}:
        assert 'limits.memory' in client.receive(client.begin('look', pad=LARGE, **order))['error']['message']
    assert text(client.call('look'))
    greedy.close()
    with alone(site, clock):
        assert len(text(client.call('look', pad=2 * BUDGET))) > 2 * BUDGET
    site.gate.wait_gauge('memory_used_bytes', 0)
    assert outcome(client.call(note='x' * 2 * LARGE)) == 'created'


@pytest.mark.parametrize('tool', ['look', 'write'])
def test_only_the_response_to_a_read_is_dropped(site, attach, server, tool):
    size = 900_000
    padding = {'content': [{'type': 'text', 'text': 'x' * size}]}
    site.remote.faults.append(lambda replies: (200, (event({**reply, 'result': padding}) for reply in replies)))
    call = site.client(server).begin(tool, hold=1, pad=size)
    eventually(site.effects)
    exhaust(site, attach(), BUDGET // 2)
    site.release()
    response = call.next()
    if tool == 'look':
        assert 'limits.memory' in response['error']['message']
    else:
        assert outcome(response['result']) == 'created' and len(text(response['result'])) >= size


def test_input_that_a_server_does_not_read_is_charged_until_it_has_gone(site, clock, attach):
    client = attach()
    client.request('test/hang')
    with alone(site, clock):
        client.send_line(json.dumps({'jsonrpc': '2.0', 'method': 'note', 'params': {'text': 'x' * BUDGET}}).encode())
        client.send_line(b'not JSON')
        assert client.receive(None)['error']  # so the first line is no longer being read
    eventually(lambda: sample(site.gate, 'memory_used_bytes') >= BUDGET)
    client.close()
    site.gate.wait_gauge('memory_used_bytes', 0)
