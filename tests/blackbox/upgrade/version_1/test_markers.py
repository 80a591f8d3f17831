"""A write that release 0.3.0 marked is still recovered, although this release would not mark it."""
import time

import pytest

import harness.gate
from harness.rules import said
from harness.upstream import drop
from harness.waiting import eventually

pytestmark = pytest.mark.slow
ISSUES, MESSAGE = '/api/v4/projects/1/issues', '/api/chat.postMessage'
METADATA = {'event_type': 'task', 'event_payload': {'id': 1}}


@pytest.mark.parametrize('profile, path, body', [
    ('gitlab', ISSUES, {'title': 'a', 'description': None}),
    ('slack', MESSAGE, {'channel': 'C1', 'metadata': METADATA})])
def test_a_pending_operation_keeps_its_marker(released, monkeypatch, tmp_path, api, profile, path, body):
    gate = harness.gate.Gate(tmp_path, api, options=['--profile', profile])
    api.plan(path, drop())
    try:
        with monkeypatch.context() as patch:
            patch.setattr(harness.gate, 'BINARY', str(released))
            assert gate.start().post(path, json=body).state == 'unknown'
            gate.stop()
        sent = api.seen(path)[0]
        assert b'counterfoil' in sent.body
        item = {**sent.json(), 'id': 1, 'ts': f'{time.time():.6f}',
                'created_at': time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime())}
        api.always(ISSUES, said([item], works=False))
        api.always('/api/conversations.history', said({'ok': True, 'messages': [item]}, works=False))
        gate.restart()
        result = eventually(lambda: (response := gate.post(path, json=body)).status < 300 and response).json()
        assert body.items() <= result.get('message', result).items()
        assert [seen.method for seen in api.seen(path)].count('POST') == 1
    finally:
        gate.stop()
