"""A replay that could pass for a new write says so, in whichever field a host shows its model."""
import json
from typing import Any

import pytest

from harness.clock import Clock
from harness.mcp import Client, Host, operation, outcome, text
from harness.postgres import ON_POSTGRES
from harness.upstream import Upstream, answer
from harness.waiting import eventually

from .approvals import approve

Result = dict[str, Any]
NOTICE = 'counterfoil_notice'
BY_REF = {'unique': {'by': ['ref']}, 'may_differ': ['text']}
FOR_AN_HOUR = {'unique': {'per': 'content', 'for': '1h'}}
MADE = {'content': [{'type': 'text', 'text': 'Posted.'}], 'structuredContent': {'id': 'sent-1'}, '_meta': {'own': 1}}
OPEN = {'type': 'object', 'properties': {'id': {'type': 'string'}, 'ref': {'type': 'string'}}}
CLOSED = {**OPEN, 'additionalProperties': False}
NO_WAIT = {'io.counterfoil/wait': 0}
ages_results = pytest.mark.skipif(ON_POSTGRES, reason="the database's clock cannot be advanced")


def connect(host: Host, action: dict[str, Any], schema: object = None, options: tuple[str, ...] = ('--installed',),
            in_run: bool = False) -> Client:
    """It does not list the tools, so the gateway has to ask for the schema itself."""
    tool = {'name': 'post', **({'outputSchema': schema} if schema else {})}
    (host.home / 'tools.json').write_text(json.dumps([tool]))
    file = host.configure(version=2, undeclared='record', mcp_servers={'chat': {}},
                          actions={'post': {'tool': 'chat/post', **action}})
    return host.connect(*file, '--name', 'chat', *options, parent=[host.binary, 'run', *file, '--'] if in_run else ())


def post(client: Client, result: object = MADE, **arguments: Any) -> Result:
    return client.call('post', ref='a', reply={'result': result}, **arguments)


EARLIER = ('This write was completed once, by an earlier call',
           'This write succeeded, and was made once, by an earlier call')


def posts(host: Host) -> int:
    return len(host.received('"post"'))


def note(result: Result, start: str | tuple[str, ...] = EARLIER) -> str:
    """The first text of a success, which its structured content must have too."""
    first = result['content'][0]['text']
    assert first.startswith(start) and not result.get('isError') and outcome(result) == 'replayed'
    assert result['structuredContent'][NOTICE] == first
    return str(first)


def error(result: Result) -> str:
    assert result['isError'] and 'structuredContent' not in result and len(result['content']) == 1
    assert text(result).startswith('This write was already made') and 'this call was not sent' in text(result)
    assert outcome(result) == 'replayed' and 'problem' not in operation(result)
    return str(text(result))


@pytest.mark.every_case
@pytest.mark.parametrize('schema', [None, OPEN, {**OPEN, 'properties': {'id': {'if': {}, 'then': {}}}}])
def test_discarded_values_are_noted_first(host: Host, clock: Clock, schema: object) -> None:
    """An identical retry under `by` is the same write at any age, and gets no note."""
    host.use(clock)
    client = connect(host, BY_REF, schema)
    post(client, text='Monday')
    clock.advance(3 * 3600)
    replay = post(client, text='Tuesday')
    assert (' ago' if ON_POSTGRES else '3 hours ago') in note(replay)
    assert 'differs in text, and those values were discarded' in note(replay)
    assert replay['content'][1:] == MADE['content'] and replay['structuredContent']['id'] == 'sent-1'
    same = post(client, text='Monday')
    assert {**same, '_meta': MADE['_meta']} == MADE and posts(host) == 1


@pytest.mark.every_case
@pytest.mark.parametrize('schema, structured', [(CLOSED, {'id': 'sent-1'}), (None, ['sent-1']),
                                                (None, {NOTICE: 'sent-1'})])
def test_result_without_room_becomes_an_error(host: Host, schema: object, structured: object) -> None:
    client, made = connect(host, BY_REF, schema), {**MADE, 'structuredContent': structured}
    post(client, made, text='Monday')
    replay = post(client, made, text='Tuesday')
    assert all(part in error(replay) for part in ('discarded', 'It returned: Posted.', 'sent-1'))
    assert replay['_meta']['own'] == 1 and posts(host) == 1


def test_text_result_gains_no_structure(host: Host) -> None:
    """Some hosts would then show only the note."""
    client, made = connect(host, BY_REF), {'content': MADE['content']}
    post(client, made, text='Monday')
    replay = post(client, made, text='Tuesday')
    assert replay.keys() == {'content', '_meta'} and 'once, by an earlier call' in replay['content'][0]['text']


@ages_results
def test_replay_by_content_has_its_note_at_any_age(host: Host, clock: Clock) -> None:
    host.use(clock)
    client = connect(host, FOR_AN_HOUR)
    with clock.paused():
        post(client)
        assert ' seconds ago' in note(post(client))
    clock.advance(240)
    assert '4 minutes ago' in note(post(client)) and 'same call again' not in note(post(client)) and posts(host) == 1


@pytest.mark.every_case
@pytest.mark.parametrize('schema', [OPEN, CLOSED])
@ages_results
def test_wanted_repeat_after_a_timeout(host: Host, clock: Clock, schema: object) -> None:
    """The replay delivers the result, also as an error, so the note's advice makes the second write."""
    host.use(clock)
    client = connect(host, {'unique': {'per': 'content', 'hold': '0s'}}, schema)
    id = client.begin('post', ref='a', reply={'result': MADE}, hold=1)
    eventually(lambda: posts(host))
    client.send(method='notifications/cancelled', params={'requestId': id, 'reason': 'timeout'})
    client.request('ping')
    host.release()
    eventually(lambda: 'completed' in host.run('op', 'list').stdout)
    clock.advance(240)
    said = (note if schema is OPEN else error)(post(client, hold=1))
    assert '4 minutes ago' in said and 'The same call again may make a second write' in said and posts(host) == 1
    assert [outcome(post(client, hold=1)) for _ in range(2)] == ['possible-repeat', 'created'] and posts(host) == 2


@pytest.mark.every_case
@pytest.mark.parametrize('client_kind', [{'options': ()}, {'in_run': True}])
def test_other_clients_keep_their_replays(host: Host, clock: Clock, client_kind: dict[str, Any]) -> None:
    host.use(clock)
    client = connect(host, {**FOR_AN_HOUR, 'may_differ': ['text']}, CLOSED, **client_kind)
    post(client, text='Monday')
    clock.advance(240)
    assert {**post(client, text='Monday'), '_meta': MADE['_meta']} == MADE
    replay = post(client, text='Tuesday')
    assert replay['content'][:-1] == MADE['content'] and replay['structuredContent'] == MADE['structuredContent']
    assert text(replay) == (
        "Counterfoil: this write was already made, so this call was not sent and the result above is the earlier "
        "call's. This call differs in text, and those values were discarded. If they matter, tell the user.")


@pytest.mark.every_case
@pytest.mark.parametrize('fails', [False, True])
@ages_results
def test_approved_call_that_is_fetched_late(host: Host, clock: Clock, fails: bool) -> None:
    """A failure is not a write that was made."""
    host.use(clock)
    client = connect(host, {'unique': {'per': 'content'}, 'approval': {'when': 'always'}, 'errors': 'final'})
    result = {**MADE, 'isError': True} if fails else MADE
    approve(host, operation(post(client, result, meta=NO_WAIT))['id'])
    eventually(lambda: ('failed' if fails else 'completed') in host.run('op', 'list').stdout)
    clock.advance(300)
    fetched = post(client, result)
    if fails:
        assert fetched['content'] == MADE['content'] and fetched['isError']
    else:
        assert '5 minutes ago' in note(fetched, 'This write was approved, and was made once')
    assert posts(host) == 1


@ages_results
def test_supplied_result_is_as_old_as_its_write(host: Host, clock: Clock) -> None:
    host.use(clock)
    client, file = connect(host, {'unique': {'per': 'content'}}), host.home / 'result.json'
    id = operation(post(client, 7))['id']
    clock.advance(600)
    file.write_text(json.dumps(MADE))
    resolved = host.run('op', 'resolve', id, '--happened', '--response', file, '--why', 'seen')
    assert resolved.returncode == 0, resolved.stderr
    assert '10 minutes ago' in note(post(client, 7)) and posts(host) == 1


@pytest.mark.every_case
@pytest.mark.parametrize('schema', [None, OPEN, CLOSED, {**OPEN, 'required': ['url']}])
def test_record_that_a_probe_found(host: Host, schema: Any) -> None:
    """The last schema does not fit the record at all."""
    probe = {'call': 'look', 'with': {'find': '{ref}'}, 'found': {'at': '/structuredContent/items/0'}, 'settle': '1h'}
    client = connect(host, {**BY_REF, 'fields': {'ref': {'type': 'string', 'required': True}}, 'probe': probe}, schema)
    assert 'not sent' not in json.dumps(post(client, 7, text='Monday'))
    replay = post(client, 7, text='Tuesday')
    assert 'discarded' in (note if schema in (None, OPEN) else error)(replay)
    assert 'sent-1' in json.dumps(replay) and 'identical' not in json.dumps(replay) and posts(host) == 1


def own_tools(host: Host, upstream: Upstream, path: str, **action: Any) -> Client:
    return host.attach(*host.configure(version=2, undeclared='record', upstreams={'default': {'url': upstream.url}},
                                       actions={'post': {'route': f'POST {path}', **BY_REF, **action}}))


def test_own_tool_notes_discarded_values(host: Host, upstream: Upstream, path: str) -> None:
    client = own_tools(host, upstream, path)
    first, other, same = (client.call('post', ref='a', text=day)['structuredContent']
                          for day in ('Monday', 'Tuesday', 'Monday'))
    assert NOTICE not in first and other['body'] == first['body'] and upstream.effects(path) == 1
    assert 'those values were discarded' in other[NOTICE] and 'identical' not in other[NOTICE]
    assert 'An identical call was already made' in same[NOTICE]


def test_own_tool_points_to_a_running_job(host: Host, upstream: Upstream, path: str) -> None:
    upstream.plan(path, answer(202, [('Location', path + '/job')], b'{}'))
    upstream.always(path + '/job', answer(200, body=b'{"state": "running"}'))
    client = own_tools(host, upstream, path, job={'state': '/state', 'completed': ['done'], 'failed': ['failed']})
    started = client.call('post', ref='a', meta={'io.counterfoil/wait': 1})['structuredContent']
    assert started['status'] == 202 and 'counterfoil_status' in started[NOTICE]


def test_empty_structure_of_an_unlisted_tool_gets_the_note(host: Host) -> None:
    client = host.wrap('--installed', action={**BY_REF, 'tool': 'mail/unlisted'})
    client.request('tools/list', cursor='1')
    reply = {'result': {'content': [], 'structuredContent': {}}}
    _, replay = (client.call('unlisted', ref='a', reply=reply, text=day) for day in ('Monday', 'Tuesday'))
    assert 'discarded' in note(replay) and replay['structuredContent'].keys() == {NOTICE} and host.effects() == 1
