"""Requests that an upstream's `reads` lists, and other reads."""
import pytest

from harness.upstream import drop

from .files import declare

HOST = ('--host', 'localhost')
BODY = ('--path-as-is', '-H', 'Authorization: Bearer one', '--json', '{"title": "a"}')


def twice(run, api, method, target):
    """Sends one request twice. Returns both statuses, and how many the upstream got."""
    mark = api.mark()
    arguments = BODY[:3] if method == 'GET' else BODY
    return [run.curl('-X', method, *arguments, api.url + target)[0] for _ in range(2)], len(api.seen(since=mark))


def test_read_is_always_sent_and_never_recorded(shell, api):
    """Another spelling or method makes it a write."""
    run = shell.open(*declare(shell, api, {}, {'reads': ['POST /query']}, undeclared='deny'))
    api.plan('/query', drop())
    assert twice(run, api, 'POST', '/query?page=2') == ([0, 201], 2)
    assert shell.ask('op', 'list')['operations'] == []
    for target in ('/query;/a', '/query?_method=DELETE', '/query/../a'):
        statuses, count = twice(run, api, 'POST', target)
        assert set(statuses) <= {400, 403} and count == 0, target


@pytest.mark.slow
def test_read_that_the_upstream_drops_ends_with_a_closed_connection(shell, api):
    """wget retries that by itself, but not a 502. For curl, it is an error."""
    api.plan('/dropped', drop())
    assert twice(shell.open(*HOST), api, 'GET', '/dropped') == ([0, 200], 2)
