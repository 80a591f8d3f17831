"""The cases of ../test_probe_properties.py that only version 1 has."""
from harness.rules import ruled
from harness.upstream import drop

from ..endpoint import reply
from ..test_probe_properties import QUIET, config_of_file, iso  # noqa: F401 (fixtures)


def test_update_of_an_old_resource(start_gate, upstream, number, token):
    # The resource predates the write, and its state is what the write was to change.
    gate = start_gate(config=ruled(upstream, {'tickets.update': {
        'route': 'POST /tickets/{id}', 'probe': {'get': '/read/{id}', 'found': {'status': 200}, **QUIET}}}))
    upstream.plan(f'/tickets/{number}', drop())
    for state, expected in (('open', 'unknown'), ('open', 'unknown'), ('closed', 'completed')):
        upstream.always(f'/read/{number}', reply(200, {'id': number, 'created': iso(10**6), 'state': state}))
        response = gate.post(f'/tickets/{number}', token, json={'state': 'closed'}, headers={'Prefer': 'wait=20'})
        assert response.state == expected
