"""The cases of ../test_task_keys.py that only version 1 has."""
from harness.client import build
from harness.gate import config, head_lines
from harness.upstream import Hold, held

from ..test_task_keys import SECRET, assert_withheld, config_of_file, keys_of, listed  # noqa: F401 (fixtures)


def test_lost_response(start_gate, upstream, path):
    # Another task's identical request neither gets a lost response nor uses it up.
    gate = start_gate(upstream, config(upstream, accounts={'from': 'key'}, without_token='generate'))
    one, two, _ = keys_of(gate)
    hold = Hold()
    upstream.plan(path, held(hold, SECRET))
    with gate.connect() as connection:
        connection.send(build('POST', path, head_lines(account=one), b'a'))
        hold.wait_entered()
    hold.release()
    gate.wait_state(listed(gate, one)[0], 'completed', account=one)
    other = gate.request('POST', path, account=two, body=b'a')
    retry = gate.request('POST', path, account=one, body=b'a')
    assert retry.outcome == 'replayed' and upstream.effects(path) == 1
    assert_withheld(other, retry)
