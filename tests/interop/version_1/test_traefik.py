"""Every stage of version 1's roll-out guide, behind real Traefik."""
import re

import yaml

from harness.gate import ROOT, config
from harness.walk import rollout_stages
from test_traefik import roll_out


def stages():
    guide = (ROOT / 'docs/version-1/README.md').read_text().partition('## Roll out')[2]
    *files, last = map(yaml.safe_load, rollout_stages(guide))
    pages = yaml.safe_load(re.search(r'add `(without_token: \w+)`', guide)[1])
    return [*files, last | pages]


def test_roll_out(start_gateway, upstream, tmp_path):
    roll_out(start_gateway(config(upstream)), stages(), tmp_path)
