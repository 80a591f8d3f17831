"""The case of ../test_migrate.py that only version 1 has."""
import json

from harness.mcp import outcome
from harness.mcp_http import MODERN, HttpClient
from harness.waiting import eventually
from test_migrate import NAMED, migrate


def test_mcp_repeats_are_still_detected(cluster, upstream):
    cluster.settings['actions'] = {'write': {'route': 'POST /write', **NAMED, 'repeat_window': '1h'}}
    old = cluster.start(store=None)
    assert outcome(HttpClient(old, '', MODERN).call(name='a')) == 'created'
    eventually(lambda: outcome(HttpClient(old, '', MODERN).call(name='a')) == 'possible-repeat')
    old.stop()
    migrate(cluster, old)
    new = cluster.start()
    first, = new.operator('/api/operations').json()['operations']
    held = new.operator('/api/operations/' + first['id']).json()['held_requests'][0]
    assert json.loads(held['request']['body']) == {'name': 'a'}
    client = HttpClient(new, '', MODERN)
    assert [outcome(client.call(name=name)) for name in 'ab'] == ['possible-repeat', 'created']
    assert upstream.effects() == 2
