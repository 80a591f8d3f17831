"""run --guard, --repeatable and --read."""
import json
import signal

import pytest

from harness.rules import said
from harness.upstream import drop

HOST = ('--host', 'localhost')
BODY = ('--path-as-is', '-H', 'Authorization: Bearer one', '--json', '{"title": "a"}')


def twice(run, api, method, target):
    """Sends one request twice. Returns both statuses, and how many the upstream got."""
    mark = api.mark()
    arguments = BODY[:3] if method == 'GET' else BODY
    return [run.curl('-X', method, *arguments, api.url + target)[0] for _ in range(2)], len(api.seen(since=mark))


def test_guard_holds_a_delivered_write(shell, api):
    """It beats a name and a --read pattern, and no other spelling of the path evades it."""
    run = shell.open(*HOST, '--guard', 'POST /repos/*/issues', '--guard', '* /x/*', '--guard', 'GET /send',
                     '--read', 'POST /x/*')
    for method, target in (('POST', '/repos/a/b/issues?draft=1'), ('POST', '//repos/c/%69ssues/'), ('PUT', '/x/a'),
                           ('POST', '/x/search'), ('MOVE', '/x/b'), ('GET', '/send?text=a')):
        (first, second), count = twice(run, api, method, target)
        assert (first < 300, second, count) == (True, 409, 1), target
    assert twice(run, api, 'POST', '/repos/a/issues/1') == ([201, 201], 2)
    assert twice(run, api, 'GET', '/x/a') == ([200, 200], 2)


def test_patterns_belong_to_their_run_and_outlive_the_gateway(shell, api):
    guarding, plain = shell.open(*HOST, '--guard', 'POST /*'), shell.open(*HOST)
    for path in ('/before', '/after'):
        assert twice(plain, api, 'POST', path + '/plain') == ([201, 201], 2)
        assert twice(guarding, api, 'POST', path) == ([201, 409], 1)
        shell.stop_gateway(signal.SIGKILL)


def test_repeatable_blocks_the_retry_of_an_unknown_write(shell, api):
    """Without the patterns, both retries would be sent."""
    run = shell.open(*HOST, '--repeatable', 'PUT /*', '--repeatable', 'POST /*/list')
    for method, path in (('PUT', '/a'), ('POST', '/b/list')):
        assert twice(run, api, method, path) == ([201, 201], 2)
        api.plan(path, drop())
        assert twice(run, api, method, path) == ([504, 409], 1)


def test_read_is_always_sent_and_never_recorded(shell, api):
    run = shell.open(*HOST, '--read', 'POST /query*')
    api.plan('/query', drop())
    assert twice(run, api, 'POST', '/query?page=2') == ([0, 201], 2)
    assert shell.ask('op', 'list')['operations'] == []
    for target in ('/query;/a', '/query?_method=DELETE'):
        api.plan(target.partition('?')[0], drop())
        assert twice(run, api, 'POST', target) == ([504, 409], 1)
    assert twice(run, api, 'POST', '/query/../a') == ([400, 400], 0)


def test_only_guard_overrides_an_action(shell, api):
    """A pattern has the upstream's base path, which an action's route leaves out."""
    actions = {'again': {'route': 'POST /again', 'repeatable': True},
               'natural': {'route': 'PUT /natural', 'natural': True},
               'once': {'route': 'POST /once/{n}', 'fields': {'title': {'type': 'string', 'max_length': 1}}}}
    file = shell.configure(upstreams={'default': {'url': api.url + '/v1', 'hosts': ['localhost']}}, actions=actions,
                           undeclared='deny')
    run = shell.open(*file, '--guard', 'POST /v1/again', '--guard', 'PUT /v1/*', '--read', 'POST /v1/*/read',
                     '--repeatable', 'POST /v1/once/*')
    for method, path in (('POST', '/again'), ('PUT', '/natural'), ('POST', '/once/read'), ('POST', '/once/1')):
        assert twice(run, api, method, '/v1' + path) == ([201, 409], 1), path
    api.plan('/v1/natural', drop())  # sending it again is how a natural action is reconciled
    assert twice(run, api, 'PUT', '/v1/natural?v=2') == ([504, 201], 2)
    mark = api.mark()
    assert run.curl('--json', '{"title": "long"}', api.url + '/v1/once/read')[0] == 422
    assert json.loads(run.curl(*BODY, api.url + '/v1/other/read')[1])['type'].endswith('undeclared')
    assert not api.seen(since=mark)


@pytest.mark.slow
def test_guard_applies_to_a_profile(shell, api):
    """A pattern does not keep the only host from getting the profile."""
    run = shell.open(*HOST, '--profile', 'slack', '--guard', 'POST /api/chat.*')
    message = ('-H', 'Authorization: Bearer one', '-d', 'channel=C1&text=a', api.url + '/api/chat.postMessage')
    api.always('/api/chat.postMessage', said({'ok': True, 'channel': 'C1', 'ts': '1.1'}))
    run.curl(*message)
    assert 'identical request' in run.curl(*message)[1] and len(api.seen('/api/chat.postMessage')) == 1
    [stored] = shell.ask('op', 'list')['operations']
    assert stored['action'].endswith('.chat.postMessage')


@pytest.mark.parametrize('option, pattern, fix', [
    ('--guard', '/issues', "such as 'POST /repos/*/issues'"),
    ('--read', 'POST https://localhost/a', 'without scheme or host'),
    ('--repeatable', 'PUT /' + 'a' * 9000, 'exceed 8 KiB'),
], ids=['no method', 'url', 'too long'])
def test_bad_pattern_is_refused(shell, option, pattern, fix):
    ran = shell.under((*HOST, option, pattern), ('echo', 'started'))
    assert (ran.returncode, ran.stdout) == (2, '') and f'{option} `{pattern[:20]}' in ran.stderr and fix in ran.stderr
