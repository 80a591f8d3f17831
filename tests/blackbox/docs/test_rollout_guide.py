"""Follows the rollout of guide/protect-your-api.md, and counts effects at every stage."""
import re

from harness.gate import ROOT, command
from harness.walk import blocks


def declared_stages(guide):
    _, (_, second), _ = blocks(guide, 'config')
    second = second.replace('data: /var/lib/counterfoil\n', '')
    third = second + 'actions:\n' + ''.join(f'  {each}\n' for each in re.findall(r'`(\w+: {route: .*?)`', guide))
    return [second + 'undeclared: record\n', second, third, third + 'undeclared: deny\n']


STAGES = declared_stages((ROOT / 'docs/guide/protect-your-api.md').read_text())

# Path, the idempotency keys of two otherwise equal requests, and their effects at stages 1 to 4.
TRAFFIC = [
    ('/v1/tickets', ('a', 'a'), [2, 1, 1, 1]),
    ('/v1/tickets', (None, None), [2, 2, 0, 0]),
    ('/v1/payments', ('b', 'b'), [2, 1, 1, 1]),
    ('/v1/payments', ('c', 'd'), [2, 2, 1, 1]),
    ('/v1/payments', (None, None), [2, 2, 1, 1]),
    ('/v1/orders', ('e', 'e'), [2, 1, 1, 0]),
    ('/v1/orders', (None, None), [2, 2, 2, 0]),
    ('/v1/search', (None, None), [2, 2, 2, 2]),
]


def test_no_stage_has_warnings(tmp_path):
    # Shows that each stage meets the production checklist's rule about warnings.
    file = tmp_path / 'gate.yaml'
    for configuration in STAGES:
        file.write_text(configuration)
        done = command('config', 'check', file)
        assert done.stdout == f'{file} is valid\n' and 'warning' not in done.stderr


def test_each_stage_adds_protection(start_gate, upstream):
    # Shows that each stage protects what the guide says, and that keys from the previous stage stay used.
    assert len(set(STAGES)) == 4
    configurations = [text.replace('http://127.0.0.1:9000', upstream.url) for text in STAGES]
    gate = start_gate(None, configurations[0])
    headers = [('Counterfoil-Key', gate.key('shop', 'desk')['key'])]

    def effects_of(stage, path, keys):
        before = upstream.effects(path)
        for key in keys:
            gate.post(path, key and f'{key}-{stage}', json={'invoice_id': f'INV-{stage}-{keys[0]}'}, headers=headers)
        return upstream.effects(path) - before

    for stage, configuration in enumerate(configurations):
        if stage > 0:
            # A restart, because workers pick up a reload at slightly different times.
            gate.stop()
            gate.write_config(configuration)
            gate.restart()
        for path, keys, expected in TRAFFIC:
            assert effects_of(stage, path, keys) == expected[stage], (stage + 1, path, keys)
            if stage > 1 and all(keys):
                assert effects_of(stage - 1, path, keys) == 0, (stage + 1, path, keys)
