"""Follows the rollout of version-1/README.md, and counts effects at every stage."""
from harness.gate import ROOT
from harness.walk import rollout_stages

from ..test_rollout_guide import check_protection, check_warnings

STAGES = rollout_stages((ROOT / 'docs/version-1/README.md').read_text())
TRAFFIC = [
    ('/v1/tickets', ('a', 'a'), [2, 1, 1, 1]),
    ('/v1/tickets', (None, None), [2, 2, 2, 0]),
    ('/v1/payments', ('b', 'b'), [2, 1, 1, 1]),
    ('/v1/payments', ('c', 'd'), [2, 2, 1, 1]),
    ('/v1/payments', (None, None), [2, 2, 0, 0]),
    ('/v1/search', (None, None), [2, 2, 2, 2]),
]


def test_no_stage_has_warnings(tmp_path):
    # Shows that each stage meets the production checklist's rule about warnings.
    check_warnings(tmp_path, STAGES)


def test_each_stage_adds_protection(start_gate, upstream):
    # Shows that each stage protects what the guide says, and that keys from the previous stage stay used.
    check_protection(start_gate, upstream, STAGES, TRAFFIC, has_api_key=False)
