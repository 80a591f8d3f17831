"""Corrected retries across several gateways."""
import collections

from gateways import WAIT
from harness.rules import at_once
from harness.upstream import answer


def test_racing_corrections_execute_once(pair, upstream):
    # Shows that clients which follow a redirect and renew their CSRF token on either gateway share one effect.
    gateways = pair()
    for key in range(4):
        upstream.plan(f'/{key}', answer(307, [('Location', f'/{key}/')], b'', works=False))
        upstream.plan(f'/{key}/', answer(403, works=False))

    def write(n):
        key = n // 6
        steps = (f'/{key}', 'stale'), (f'/{key}/', 'stale'), (f'/{key}/', f'new-{n}')
        for hop, (path, csrf) in enumerate(steps):
            response = gateways[(n + hop) % 2].post(path, f'key{key}', headers={**dict(WAIT), 'X-CSRF-Token': csrf})
        return response

    responses = at_once(24, write)
    outcomes = collections.Counter((each.status, each.outcome) for each in responses)
    assert outcomes == {(201, 'created'): 4, (201, 'replayed'): 20}
    assert len({each.body for each in responses}) == upstream.effects() == 4
