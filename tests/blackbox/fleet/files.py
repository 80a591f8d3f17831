"""Version 2 files for a gateway with a proxy listener."""
from harness.fleet import proxy_config

BILL = {'route': 'POST /bill', 'unique': {'by': ['invoice']}}
ACTIONS = {'pay': {'route': 'POST /pay', 'unique': {'per': 'content'}}, 'bill': BILL}
PER_TASK = {**ACTIONS, 'pay': {'route': 'POST /pay', 'unique': {'per': 'task'}}}


def proxy_file(upstream, **sections):
    return proxy_config(upstream, **{'version': 2, 'actions': ACTIONS, **sections})
