"""The checker detects each kind of violation."""
import pytest

from history import Effect, Reply, Write, check

CREATED = 201, 'completed', 'op1', b'a'
UNKNOWN = 503, 'unknown', 'op1', b'outcome-unknown'


def write(*replies):
    return [Write('/', {'key': 'a'}, [Reply(*reply, start=i, end=i + 0.5) for i, reply in enumerate(replies)])]


def effect(key, fence=1, start=0, **request):
    return Effect({'key': key, **request}, key.encode(), fence, start, start + 2)


@pytest.mark.parametrize('expected, writes, effects', [
    (None, write((0,), UNKNOWN, CREATED, (503,), CREATED), [effect('a')]),
    (None, write(UNKNOWN), []),
    (None, write(CREATED), [effect('a', lock='x'), effect('b', 2, 3, lock='x')]),
    (None, [], [effect('a', payment='p', amount=50), effect('b', payment='p', amount=50)]),
    ('duplicates', [], [effect('a'), effect('a')]),
    ('duplicates', [], [effect('a', invoice='i'), effect('b', invoice='i')]),
    ('duplicates', [], [effect('a', receipt='r'), effect('b', receipt='r')]),
    ('lost_responses', write(CREATED, UNKNOWN), [effect('a')]),
    ('lost_responses', write(CREATED, (409, 'running', 'op1'), CREATED), [effect('a')]),
    ('lost_responses', write((202, 'queued', 'op0'), CREATED), [effect('a')]),
    ('false_results', write(CREATED), [effect('b')]),
    ('false_results', write((423,)), [effect('a')]),
    ('shared_locks', [], [effect('a', lock='x'), effect('b', 2, 1, lock='x')]),
    ('shared_locks', [], [effect('a', lock='x'), effect('b', 1, 3, lock='x')]),
    ('shared_locks', write(UNKNOWN), [effect('a', lock='x'), effect('b', 2, 3, lock='x')]),
    ('overspent_budgets', [], [effect('a', payment='p', amount=50), effect('b', payment='p', amount=51)]),
])
def test_checker(expected, writes, effects):
    assert list(check(writes, effects)) == ([expected] if expected else [])
