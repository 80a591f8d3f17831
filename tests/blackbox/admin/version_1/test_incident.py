"""Version 1's business keys are found in any letter case that `ignore_case` allows."""
from harness.rules import ruled

from ..test_incident import ACTIONS, listed


def test_business_keys(start_gate, upstream, token):
    gate = start_gate(config=ruled(upstream, ACTIONS))
    plain, comma = (gate.post('/file', f'{token}-{len(title)}', json={'repo': 'Web', 'title': title}).operation
                    for title in ('Slow', 'Slow, again'))
    assert listed(gate, '--business-key', 'WEB,Slow') == [plain]
    assert listed(gate, '--business-key', '["web", "Slow, again"]') == [comma]
    assert listed(gate, '--business-key', 'Web,slow') == []
