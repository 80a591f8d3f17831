"""The cases of ../test_markers.py that only version 1 has."""
import json

import pytest

from ..tracker import APPEND, Tracker
from ..test_markers import SCAN, config_of_file  # noqa: F401 (fixtures)


@pytest.mark.parametrize('change, recovers', [
    ({'summary': 'New words'}, True),
    ({'probe': SCAN}, False)])
def test_a_changed_profile_does_not_recover_a_pending_operation(start_gate, upstream, number, token, tmp_path, change,
                                                                recovers):
    def write_profile(**rules):
        action = {'route': 'POST /single/{n}', 'marker': APPEND, 'probe': {**SCAN, 'settle': '1h'}, **rules}
        profile.write_text(json.dumps({'actions': {'a.create': action}}))

    def post():
        return gate.post(tracker.path, token, json={'title': 'a'})
    tracker, profile = Tracker(upstream, 'single', number), tmp_path / 'api.yaml'
    write_profile()
    gate = start_gate(config=json.dumps({'upstreams': {'default': {'url': upstream.url, 'profile': str(profile)}}}))
    tracker.faults, tracker.after_write = ['response'], lambda item: hidden.append(tracker.items.pop())
    hidden = []
    assert post().state == 'unknown'
    gate.kill9()
    write_profile(**change)
    tracker.items = hidden if recovers else []
    gate.restart()
    assert [post().status == 201 for _ in range(2)] == [recovers] * 2 and tracker.writes == 1
    gate.kill9()
    write_profile()
    tracker.items = hidden
    gate.restart()
    assert post().json() == {**hidden[0], 'body': ''} and tracker.writes == 1
