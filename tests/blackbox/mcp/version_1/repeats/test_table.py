"""The decision table's columns for repeatable and guarded tools, counted at the server."""
import json
import re
import signal
from datetime import datetime, timedelta

import pytest

from harness.mcp import operation, outcome, text
from harness.waiting import eventually

from .steps import BOTH, GUARDED, HELD, NO_WAIT, REPEATABLE, confirm, lose, offer, runs, start, wait_end

both = pytest.mark.parametrize('tool', BOTH)
TOOL_ERROR = {'result': {'content': [{'type': 'text', 'text': 'hook rejected'}], 'isError': True}}


@both
def test_same_key_or_call_id_replays_even_after_another_write(host, client, tool):
    for n, meta in enumerate([{'io.counterfoil/token': 'a'}, {'claudecode/toolUseId': 'a'}]):
        first = client.call(tool, meta, n=n)
        client.call('write', n=n)
        retry = client.call(tool, meta, n=n)
        assert outcome(retry) == 'replayed' and retry['content'][0] == first['content'][0]
    assert outcome(client.call(tool, {'io.counterfoil/token': 'b'}, n=0)) == 'created'
    assert runs(host, tool) == 3


@both
def test_running_call_is_awaited(host, client, tool):
    start(host, client, tool)
    assert outcome(client.call(tool, meta=NO_WAIT, hold=1)) == 'running'
    retry = client.begin(tool, hold=1)
    assert outcome(client.call(tool, other=1)) == 'created'  # it came after the retry
    host.release()
    assert (outcome(client.result(retry)), runs(host, tool)) == ('replayed', 2)


@both
def test_parallel_duplicates_get_one_success(host, client, tool):
    first, second = client.begin(tool, hold=1), client.begin(tool, hold=1)
    assert outcome(client.call(tool, meta=NO_WAIT, hold=1)) == 'running'
    host.release()
    assert [outcome(client.result(id)) for id in (first, second)] == ['created', HELD]
    resent = client.call(tool, hold=1)
    assert (outcome(resent), runs(host, tool)) == (HELD, 1)
    assert (outcome(confirm(client, resent)), runs(host, tool)) == ('created', 2)


@both
def test_call_that_was_interrupted_stays_unknown(host, client, tool):
    start(host, client, tool)
    host.stop_gateway(signal.SIGKILL)
    client = host.connect()
    assert outcome(client.call('write')) == 'created'
    assert [outcome(client.call(tool, hold=1, **more)) for more in ({}, {'timeout': 9})] == ['unknown'] * 2
    assert runs(host, tool) == 1


def test_unknown_outcome_blocks_for_the_window_or_until_resolved(host, client):
    ids = [start(host, client, tool) for tool in BOTH]
    host.stop_gateway(signal.SIGKILL)
    host.release()
    client = host.connect()
    repeatable, guarded = (client.call(tool, hold=1) for tool in BOTH)
    until_time = datetime.fromisoformat(re.search(r'held until (\S+),', text(repeatable))[1])
    changed = datetime.fromisoformat(json.loads(host.run('op', 'show', ids[0], '--json').stdout)['updated'])
    assert until_time - changed == timedelta(minutes=10) and 'held until it is resolved' in text(guarded)
    assert outcome(host.connect('--repeat-window', '0s').call(GUARDED, hold=1)) == 'unknown'
    assert host.run('op', 'resolve', ids[1], '--did-not', '--why', 'checked').returncode == 0
    assert (outcome(client.call(GUARDED, hold=1)), host.effects()) == ('created', 3)


def test_hold_says_when_it_ends_and_advises_stop_only_after_a_success(host, client):
    start(host, client, GUARDED, title='a')
    running = client.call(GUARDED, hold=1, title='a ')
    assert 'safe until 600 seconds after' in text(client.call(GUARDED, meta=NO_WAIT, hold=1, title='a'))
    done, erred = ([client.call(GUARDED, **more) for _ in range(2)][1] for more in ({}, {'reply': TOOL_ERROR}))
    assert [operation(held)['retry']['advice'] for held in (running, erred, done)] == ['wait', 'query', 'stop']
    assert 'until the earlier call has ended' in text(running) and re.search(r'held until \d{4}-', text(done))


@pytest.mark.parametrize('before, after', [(None, {}), ({}, None), (None, {'unique': {'by': ['ref'], 'for': '1h'}})])
def test_adding_or_removing_an_action_does_not_hide_a_retry(host, before, after):
    def connect(rules):
        action = {'tool': f's/{GUARDED}', 'fields': {'ref': {'type': 'string', 'required': True}}, **(rules or {})}
        actions = {} if rules is None else {'issue.create': action}
        return host.connect('--name', 's', *host.configure(mcp_servers={'s': {}}, actions=actions))

    lose(host, connect(before), GUARDED, ref='a')
    client = connect(after)
    assert [outcome(client.call(GUARDED, hold=1, ref='a')) for _ in range(2)] == ['replayed', HELD]
    assert host.effects() == 1


@both
def test_call_that_awaits_approval_is_joined_under_other_settings(host, client, tool):
    asked = host.connect('--approve', tool).call(tool)
    retry = client.call(tool)
    assert (outcome(retry), operation(retry)['id']) == ('awaiting_approval', operation(asked)['id'])
    assert host.effects() == 0


@pytest.mark.every_case
@pytest.mark.parametrize('tool, third', [(REPEATABLE, 'created'), (GUARDED, HELD)])
def test_lost_result_is_replayed_once_with_the_notice_first(host, client, tool, third):
    id = lose(host, client, tool)
    client.call('look')
    host.stop_gateway()
    client = host.connect()
    replay = client.call(tool, hold=1)
    notice, result = replay['content']
    assert outcome(replay) == 'replayed' and 'isError' not in replay and runs(host, tool) == 1
    assert notice['text'].startswith(f'Counterfoil: replayed (operation {id})') and len(result['text']) == 16
    assert outcome(client.call(tool, hold=1)) == third


@pytest.mark.parametrize('schema, fields', [({'type': 'object'}, ['counterfoil_notice', 'ok']),
                                            ({'type': 'object', 'additionalProperties': False}, ['ok'])])
def test_notice_leads_the_structured_content_if_its_schema_allows(host, schema, fields):
    offer(host, {'name': GUARDED, 'outputSchema': schema})
    client = host.connect()
    lose(host, client, GUARDED)
    assert list(client.call(GUARDED, hold=1)['structuredContent']) == fields


@both
def test_lost_result_is_held_after_another_write(host, client, tool):
    lose(host, client, tool)
    client.call('write')
    host.stop_gateway()
    client = host.connect()
    results = [client.call(tool, {'claudecode/toolUseId': id}, hold=1) for id in 'aab']
    results.append(host.connect().call(tool, hold=1))
    assert [outcome(result) for result in results] == [HELD] * 4 and runs(host, tool) == 1
    assert 'may be out of date' in text(results[0])
    assert (outcome(confirm(client, results[0])), runs(host, tool)) == ('created', 2)


@both
def test_running_call_is_held_if_another_write_came_first(host, client, tool):
    start(host, client, tool)
    client.call('write')
    retry = client.begin(tool, hold=1)
    assert outcome(client.call(tool, meta=NO_WAIT, hold=1)) == 'running'
    host.release()
    assert (outcome(client.result(retry)), runs(host, tool)) == (HELD, 1)


@pytest.mark.parametrize('directory, expected', [('.', HELD), ('/', 'replayed')])
def test_write_to_another_server_counts_in_the_same_directory(host, client, directory, expected):
    lose(host, client, 'git_push')
    host.connect('--name', 'shell', parent=('env', '-C', directory)).call(REPEATABLE)
    assert (outcome(client.call('git_push', hold=1)), runs(host, 'git_push')) == (expected, 1)


@pytest.mark.parametrize('arguments', [{}, {'reply': TOOL_ERROR}])
def test_delivered_call_runs_again_only_if_repeatable(host, client, arguments):
    def outcomes(client):
        return [outcome(client.call(tool, **arguments)) for tool in (REPEATABLE, REPEATABLE, GUARDED, GUARDED)]

    assert outcomes(client) == ['created', 'created', 'created', HELD]
    host.stop_gateway()
    assert outcomes(host.connect()) == ['created', 'created', HELD, HELD]
    assert [runs(host, tool) for tool in BOTH] == [4, 1]


@pytest.mark.slow
def test_slow_call_that_was_delivered_runs_again(host, clock):
    """Test, edit with the host's own tool, and test again."""
    host.use(clock)
    client = host.connect()
    first = client.begin('run_tests', hold=1)
    eventually(host.effects)
    clock.advance_stored(5.1)
    host.release()
    assert [outcome(client.result(first)), *(outcome(client.call('run_tests', hold=1)) for _ in range(2))] == [
        'created'] * 3
    assert host.effects() == 3


@pytest.mark.parametrize('adjusted', [{}, {'timeout': 9}])
def test_cancellation_that_crosses_the_result_holds_the_retry(host, client, adjusted):
    first = client.begin(REPEATABLE)
    client.result(first)
    client.send(method='notifications/cancelled', params={'requestId': first, 'reason': 'timed out'})
    assert (outcome(client.call(REPEATABLE, **adjusted)), host.effects()) == (HELD, 1)


@both
def test_call_that_did_not_execute_runs(host, client, tool):
    error = {'code': -32601, 'message': 'Method not found'}
    for _ in range(2):
        assert client.receive(client.begin(tool, reply={'error': error}))['error'] == error
    assert host.effects() == 2


def test_closed_world_tool_repeats_after_a_write_on_its_connection(host):
    offer(host, *({'name': name, 'annotations': {'openWorldHint': False}} for name in ('edit_file', 'add_note')))
    client = host.connect()
    calls = ['edit_file', 'edit_file', 'add_note', 'edit_file', 'add_note', 'write']
    assert [outcome(client.call(tool)) for tool in calls] == ['created', HELD, 'created', 'created', HELD, 'created']
    assert (outcome(host.connect().call('edit_file')), runs(host, 'edit_file')) == (HELD, 2)


@pytest.mark.parametrize('settings', [
    {'mcp': {'repeat_window': '10m'}}, {'mcp_servers': {'s': {'repeat_window': '10m'}}},
    {'mcp_servers': {'s': {}}, 'actions': {'shell': {'tool': f's/{REPEATABLE}'}}}, None])
def test_action_or_explicit_window_guards_a_repeatable_tool(host, settings):
    client = host.connect('--name', 's', *(host.configure(**settings) if settings else ('--repeat-window', '10m')))
    assert [outcome(client.call(REPEATABLE)) for _ in range(2)] == ['created', HELD]
    assert host.effects() == 1


@both
@pytest.mark.parametrize('adjusted', [
    {'timeout_ms': 60000}, {}, {'timeout_ms': 5, 'cwd': '', 'env': {}, 'args': [], 'user': None},
    {'options': {'requestTimeout': 9}}])
def test_adjusted_retry_of_a_running_or_lost_call_is_held(host, client, tool, adjusted):
    id = start(host, client, tool, timeout_ms=5)
    assert outcome(client.call(tool, hold=1, **adjusted)) == HELD
    host.release()
    wait_end(host, id)
    held = client.call(tool, hold=1, **adjusted)
    assert (outcome(held), operation(held)['id'], host.effects()) == (HELD, id, 1)
    assert outcome(client.call(tool, hold=1, timeout_ms=5)) == 'replayed'
    assert (outcome(confirm(client, held)), host.effects()) == ('created', 2)
    assert ('timeout_ms' in host.received('tools/call')[1]) == ('timeout_ms' in adjusted)


@both
def test_retry_with_white_space_a_default_or_reordered_labels_is_held_until_delivery(host, tool):
    offer(host, {'name': tool, 'inputSchema': {'type': 'object', 'properties': {'priority': {'default': 3}}}})
    client = host.connect()
    original = {'title': 'Bug', 'labels': ['a', 'b']}
    changes = [{**original, **change} for change in ({'title': 'Bug\n'}, {'labels': ['b', 'a']}, {'priority': 3})]
    lose(host, client, tool, **original)
    assert [outcome(client.call(tool, hold=1, **changed)) for changed in changes] == [HELD] * 3
    assert (outcome(client.call(tool, hold=1, priority=4, **original)), host.effects()) == ('created', 2)
    assert [outcome(client.call(tool, **changed)) for changed in (original, *changes)] == ['created'] * 4


def test_create_drop_create_stays_held(host, client):
    calls = ['create_collection', 'drop_collection', 'create_collection']
    assert [outcome(client.call(tool)) for tool in calls] == ['created', 'created', HELD]


@both
def test_other_changes_and_adjustments_after_delivery_run(host, client, tool):
    changes = [{'force': False}, {'count': 0}, {'name': ' '}, {'args': ['']}, {'args': ['a', 'b']},
               {'args': ['b', 'a']}]
    start(host, client, tool)
    for change in changes:
        start(host, client, tool, **change)
    assert [outcome(client.call(tool, timeout=n)) for n in (1, 2)] == ['created'] * 2
    assert host.effects() == len(changes) + 3


@pytest.mark.parametrize('tool, last', [(REPEATABLE, 'created'), (GUARDED, HELD)])
def test_fetching_the_lost_result_ends_the_hold_of_a_repeatable_tool(host, client, tool, last):
    lose(host, client, tool)
    outcomes = [outcome(client.call(tool, hold=1, **more)) for more in ({'timeout': 9}, {}, {})]
    assert outcomes == [HELD, 'replayed', last]


def test_adjusting_a_held_call_does_not_confirm_it(host, client):
    lose(host, client, GUARDED)
    client.call('write')
    assert [outcome(client.call(GUARDED, hold=1, **more)) for more in ({}, {'labels': []})] == [HELD] * 2
    assert runs(host, GUARDED) == 1


def test_business_key_catches_a_reworded_description(host):
    """The rule for Playwright in docs/version-1/mcp.md."""
    click = {'tool': 'playwright/browser_click', 'fields': {'target': {'type': 'string', 'required': True}},
             'unique': {'by': ['target'], 'for': '2m'}}
    options = host.configure(mcp_servers={'playwright': {}}, actions={'browser.click': click})
    client = host.connect('--name', 'playwright', *options)
    lose(host, client, 'browser_click', target='e7', element='Order button')
    retry, other = (client.call('browser_click', hold=1, target=target, element='The button that orders')
                    for target in ('e7', 'e8'))
    assert (outcome(retry), outcome(other), host.effects()) == ('reused', 'created', 2)
