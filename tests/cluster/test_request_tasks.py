"""A job's attempts can reach different gateways at the same time."""
from harness.rules import at_once

FILE = {'version': 2, 'accounts': {'from': 'credential'},
        'actions': {'pay': {'route': 'POST /pay', 'unique': {'per': 'task'}}}}


def attempts(gateways, token_of):
    """Four parallel attempts for each of ten jobs, all with the same write."""
    responses = at_once(40, lambda n: gateways[n % 2].post('/pay', account=f'Bearer {token_of(n)}', headers=[
        ('Counterfoil-Task', f'job-{n // 4}'), ('Counterfoil-Attempt', str(n % 4))]))
    return [sorted(each.slug or each.json()['id'] for each in responses[n:n + 4]) for n in range(0, 40, 4)]


def test_attempts_share_one_write(pair, upstream):
    jobs = attempts(pair(**FILE), lambda n: 'one')
    assert sorted(jobs) == sorted([f'obj_{n + 1}'] * 4 for n in range(10)) and upstream.effects() == 10


def test_only_one_credential_makes_the_write(pair, upstream):
    jobs = attempts(pair(**FILE), lambda n: n)
    assert [job.count('other-caller') for job in jobs] == [3] * 10 and upstream.effects() == 10
