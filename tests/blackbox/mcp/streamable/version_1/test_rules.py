"""`accounts.from: project` on a listener."""
from harness.mcp import outcome
from harness.mcp_http import MODERN


def test_under_record_a_business_key_stays_within_its_account(site, server):
    """A listener never treats its clients as one caller."""
    action = {'tool': f'{server}/write', 'fields': {'n': {'type': 'integer', 'required': True}},
              'unique': {'by': ['n']}}
    site.start(undeclared='record', accounts={'from': 'project'}, actions={'pay': action})
    results = [site.client(server, MODERN, user).call(n=1) for user in ('ann', 'ann', 'bob')]
    assert list(map(outcome, results)) == ['created', 'reused', 'created'] and site.effects() == 2
    client = site.client(server)
    assert client.call('unnamed') and client.call('unnamed') and site.effects() == len(site.operations()) == 4
