"""The Stripe and Gitea examples of 0.2.0 keep working, and their keys replay under today's shorter ones."""
import pathlib

import pytest

from harness.changes import confirm_move
from harness.gate import ROOT, Gate
from harness.rules import said
from harness.upstream import drop
from harness.waiting import eventually

RELEASED = pathlib.Path(__file__).parent.with_name('examples-0.2.0')
ISSUE = {'id': 7, 'title': 'Pump leaks', 'body': 'Seen at 09:00.'}
WRITES = {
    'stripe': ('/v1/payment_intents', {'body': b'amount=900&currency=eur&metadata[invoice_id]=INV-1',
                                       'headers': {'Content-Type': 'application/x-www-form-urlencoded'}}),
    'gitea': ('/api/v1/repos/alice/shop/issues', {'json': {'title': ISSUE['title'], 'body': ISSUE['body']}}),
}


@pytest.mark.parametrize('name', WRITES)
def test_a_released_example_recovers_and_its_result_outlives_the_change(tmp_path, upstream, token, name):
    path, request = WRITES[name]
    upstream.plan(path, drop())
    upstream.always(path, said([ISSUE] if name == 'gitea' else {'id': 'pi_1'}))
    gate = Gate(tmp_path, upstream, (RELEASED / f'{name}.yaml').read_text()).start()
    try:
        assert gate.post(path, token, **request).state == 'unknown'
        eventually(lambda: gate.post(path, token, **request).state == 'completed')
        recovered, mark = gate.post(path, token, **request), upstream.mark()

        gate.write_config((ROOT / 'examples' / f'{name}.yaml').read_text())
        gate.kill9()
        if name == 'gitea':  # it has ignore_case
            assert gate.launch().wait_exit() == 1
            confirm_move(gate.tail())
        gate.restart()
        replayed, reused = gate.post(path, token, **request), gate.post(path, token + '2', **request)
        assert (replayed.outcome, reused.outcome) == ('replayed', 'reused')
        assert replayed.body == reused.body == recovered.body
        assert upstream.seen(since=mark) == []
    finally:
        gate.stop()
