"""What an operator does with the writes that an outage left unknown."""
import json

from harness.gate import command, config
from harness.upstream import answer

from ..test_backlog import FIELDS, payment


def test_response_is_compared_only_by_business_key(start_gate, upstream, tmp_path):
    # By ID, it accepts any response, as released.
    pay = {'route': 'POST /pay', 'fields': FIELDS, 'unique': {'by': ['invoice']}}
    gate = start_gate(None, config(upstream, actions={'pay': pay}))
    upstream.plan('/pay', answer(502))
    id = gate.post('/pay', 'first', json={'invoice': 'PAID'}).operation
    (tmp_path / 'response').write_text(json.dumps(payment('OTHER')))
    line = 'op', 'resolve', '--happened', '--response', tmp_path / 'response', '--why', 'seen', '--data', gate.data
    assert 'contradicts' in command(*line, '--business-key', 'PAID').stderr
    assert command(*line, id).returncode == 0
