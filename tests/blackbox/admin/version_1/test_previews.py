"""The cases of ../test_previews.py that only version 1 has."""
import json
import threading

import pytest

from harness.clock import stored_seconds
from harness.rules import ruled, told
from harness.upstream import Hold, held
from harness.waiting import eventually

from .. import test_previews
from ..test_previews import ACTIONS, preview_of, stored

start = test_previews.start


@pytest.mark.parametrize('requests', [True, False])
def test_a_held_request_follows_the_setting_and_is_purged(start_gate, upstream, clock, requests):
    seconds = stored_seconds(4)
    gate = start_gate(config=ruled(upstream, ACTIONS, without_token='generate', preview={'requests': requests},
                                   tokens={'retention': f'{seconds}s'}, repeat_window=f'{seconds}s'), env=clock.env)
    id = gate.post('/declared', json={'name': 'ann', 'memo': 'hunter2'}).operation
    assert gate.post('/declared', json={'name': 'ann', 'memo': 'hunter2'}).slug == 'possible-repeat'
    shown = gate.operator(f'/api/operations/{id}')
    assert ('held_requests' in shown.json()) == requests and b'hunter2' not in shown.body
    if requests:
        clock.advance_stored(seconds + 1)
        eventually(lambda: gate.operator(f'/api/operations/{id}').status == 404)
    assert stored(gate, 'preview') == 0


def test_after_a_crash_only_the_same_request_supplies_the_preview(start, upstream, path):
    gate = start()
    upstream.plan(path, held(hold := Hold()))
    threading.Thread(target=told, args=(gate, path, 'a'), kwargs={'json': {'to': 'ann'}}).start()
    hold.wait_entered()
    gate.kill9()
    hold.release()
    id = gate.restart().operator('/api/operations').json()['operations'][0]['id']
    gate.wait_state(id, 'unknown')
    assert gate.post(path, 'a', json={'to': 'bob'}).status == 422 and preview_of(gate, id) is None
    assert gate.post(path, 'a', json={'to': 'ann'}).state == 'unknown'
    preview = preview_of(gate, id)
    assert (preview['source'], json.loads(preview['body']), upstream.effects(path)) == ('retry', {'to': 'ann'}, 1)
