"""The retry of a failed call goes to its server only if the server's HTTP writes prove that safe."""
import json
import pathlib
import re
import shutil
import sys
import uuid

import pytest

from harness.gate import BINARY
from harness.mcp import Client, operation, outcome, text
from harness.postgres import ON_POSTGRES
from harness.run import Shell
from harness.upstream import Hold, Upstream, answer, behaviour, drop, held
from harness.waiting import eventually

SERVER = pathlib.Path(__file__).parents[1] / 'http_server.py'
LIMITED = answer(429, works=False)
NESTINGS = {
    'options': lambda config, hosts: ('mcp', *config, *hosts, '--wrap', '--'),
    'run inside': lambda config, hosts: ('mcp', *config, '--wrap', '--', BINARY, 'run', *hosts, '--'),
    'run outside': lambda config, hosts: ('run', *config, *hosts, '--', BINARY, 'mcp', *config, '--wrap', '--'),
    'run in a shell': lambda config, hosts: ('mcp', *config, '--wrap', '--', 'sh', '-c', '"$@"; exit', 'sh',
                                             BINARY, 'run', *config, *hosts, '--'),
}
NEEDS_NODE = pytest.mark.skipif(not shutil.which('node'), reason='needs Node.js')


class Setup:
    """One gateway, an intercepted API and another host."""

    def __init__(self, home):
        self.shell, self.api, self.other = Shell(home), Upstream(), Upstream()
        self.config = self.shell.configure(limits={'max_body': '64KiB'})
        self.host = self.api.url.removeprefix('http://')

    def stop(self):
        for part in (self.shell, self.api, self.other):
            part.stop()


class Case:
    """A test's own paths and servers."""

    def __init__(self, setup):
        self.setup, self.shell, self.api = setup, setup.shell, setup.api
        self.name = uuid.uuid4().hex
        self.log = self.shell.home / self.name

    def start(self, *options, nesting='options', hosts=None):
        hosts = ('--host', self.setup.host) if hosts is None else hosts
        argv = (BINARY, *NESTINGS[nesting](self.setup.config, (*hosts, *options)), sys.executable, SERVER, self.log)
        with open(self.shell.wrapper_log, 'ab') as log:
            self.client = Client(argv, cwd=self.shell.home, env=self.shell.variables, stderr=log)
        self.shell.clients.append(self.client)
        return self.client

    def step(self, name, *plan, **options):
        self.api.plan(f'/{self.name}/{name}', *plan)
        return {'url': f'{self.api.url}/{self.name}/{name}', **options}

    def elsewhere(self, **options):
        return {'url': f'{self.setup.other.url}/{self.name}', **options}

    def begin(self, *steps, tool='create_issue', **more):
        return self.client.begin(tool, steps=steps, **more)

    def call(self, *steps, **more):
        response = self.client.receive(self.begin(*steps, **more))
        return response.get('result') or {'isError': True, 'content': [{'text': response['error']['message']}]}

    def confirm(self, result):
        tool, id = re.search(r'tool (\w+) with operation: "(\w+)"', text(result)).groups()
        return self.client.call(tool, operation=id)

    def confirm_id(self, id):
        return self.client.call(self.client.request('tools/list')['tools'][-1]['name'], operation=id)

    def effects(self, *names):
        return [self.api.effects(f'/{self.name}/{name}') for name in names]

    def calls(self):
        return len(self.log.read_text().split())

    def is_held(self, *steps, **more):
        before = self.calls()
        return outcome(self.call(*steps, **more)) == 'possible-repeat' and self.calls() == before

    def op(self, *arguments):
        return self.shell.ask('op', *arguments, '--data', self.shell.data)


def succeeds(result):
    return not result.get('isError') and outcome(result) == 'created' and 'Error' not in text(result)


@pytest.fixture(scope='module')
def shared(tmp_path_factory):
    setup = Setup(tmp_path_factory.mktemp('home'))
    yield setup
    setup.stop()


@pytest.fixture
def case(shared):
    yield Case(shared)
    for client in shared.shell.clients:
        client.close()


@pytest.mark.parametrize('nesting', NESTINGS)
def test_retry_replays_what_was_created_and_sends_what_was_refused(case, nesting):
    case.start(nesting=nesting)
    steps = case.step('a'), case.step('read', method='GET'), case.step('b', LIMITED, LIMITED)
    assert case.call(*steps)['isError'] and case.call(*steps)['isError']
    assert succeeds(case.call(*steps))
    assert (case.effects('a', 'b'), case.calls()) == ([1, 1], 3)
    assert case.is_held(*steps)


@pytest.mark.slow
@pytest.mark.parametrize('report', ['isError', 'plain'])
def test_retry_sends_the_write_whose_host_was_down(case: Case, report: str) -> None:
    """The server sees a failed connection."""
    down = Upstream(listening=False)
    try:
        case.start(hosts=('--host', '127.0.0.1'))
        steps = case.step('a'), {'url': down.url + '/b'}
        assert 'reset' in text(case.call(*steps, report=report)).lower()
        down.listen()
        assert succeeds(case.call(*steps, report=report)) and case.effects('a') == [1] == [down.effects()]
    finally:
        down.stop()


@pytest.mark.slow
@pytest.mark.parametrize('report, fault', [('isError', answer(504)), ('plain', drop()), ('rpc', answer(504))])
def test_retry_gets_the_write_that_a_profile_has_recovered(case, report, fault):
    path, issues = f'/api/v1/repos/o/{case.name}/issues', []

    def serve(exchange):
        if exchange.request.method == 'POST':
            issues.append({'id': 7, **exchange.request.json()})
            return fault(exchange)
        return answer(200, [('Content-Type', 'application/json')], json.dumps(issues).encode())(exchange)
    case.api.always(path, behaviour(serve))
    case.start(hosts=('--profile', 'gitea=' + case.setup.host))
    step = {'url': case.api.url + path}
    assert 'HTTP 50' in text(case.call(step, report=report))
    result = case.call(step, report=report)
    assert succeeds(result) and json.loads(text(result))['id'] == 7 and len(issues) == 1


@pytest.mark.parametrize('tool', ['run_command', 'update_issue'])
def test_repeatable_tool_is_finished_by_its_retry_and_then_runs_again(case, tool):
    case.start()
    steps = case.step('a'), case.step('b', LIMITED)
    assert case.call(*steps, tool=tool)['isError']
    assert succeeds(case.call(*steps, tool=tool)) and case.effects('a', 'b') == [1, 1]
    assert succeeds(case.call(*steps, tool=tool)) and case.effects('a', 'b') == [2, 2]


def test_error_in_an_ordinary_result_is_not_shown_as_a_success(case):
    case.start()
    step = case.step('a', LIMITED)
    result = case.call(step, report='plain')
    assert 'isError' not in result and case.op('show', operation(result)['id'])['state'] == 'failed'
    assert succeeds(case.call(step, report='plain')) and case.effects('a') == [1]


def test_identical_writes_of_one_call_are_replayed_in_order(case):
    case.start()
    steps = [case.step('a', answer(), answer(), LIMITED)] * 3
    assert case.call(*steps)['isError']
    result = case.call(*steps)
    assert len(set(re.findall(r'obj_\d+', text(result)))) == 3 and case.effects('a') == [3]


@pytest.mark.parametrize('status, options, tool, recovers', [
    (201, (), 'create_issue', True),
    (200, ('--guard', 'POST /*'), 'create_issue', True),
    (200, (), 'create_issue', False),
    (200, (), 'run_command', True),
])
def test_write_that_the_server_gave_up_on_is_awaited(case, status, options, tool, recovers):
    """Without a guard, only the response shows whether the write is a creation."""
    hold, signal = Hold(), case.shell.home / (case.name + '.signal')
    case.start(*options)
    step = case.step('a', held(hold, answer(status)), until=str(signal))
    first = case.begin(step, tool=tool)
    hold.wait_entered()
    signal.touch()
    assert case.client.result(first)['isError']
    retry = case.begin(step, tool=tool)
    eventually(lambda: len(case.op('list', '--state', 'running')['operations']) >= 2)
    case.call(case.step('read', method='GET'), tool='get_issue')  # a retry that was sent has made its request
    hold.release()
    result = case.client.result(retry)
    assert (succeeds(result), case.effects('a')) == (recovers, [1])
    assert recovers or ('was not run' in text(result) and case.is_held(step))


def test_unknown_call_cannot_be_confirmed(case):
    case.start()
    step = case.step('a', answer(504))
    id = operation(case.call(step, report='exit'))['id']
    case.start()
    assert 'cannot be confirmed: its outcome is unknown' in text(case.confirm_id(id))
    assert (outcome(case.call(step, report='exit')), case.effects('a')) == ('unknown', [1])


@pytest.mark.slow
@pytest.mark.parametrize('retries, reconnects', [(0, False), (1, False), (2, True)])
def test_confirming_an_http_write_names_its_newest_call(case, retries, reconnects):
    case.start()
    step = case.step('a', drop())
    ids = [operation(case.call(step))['id'] for _ in range(1 + retries)]
    if reconnects:
        case.start()
    refusal = case.confirm_id(case.op('show', ids[0])['http_writes'][0]['id'])
    assert refusal['isError'] and re.findall(r'op_\w+', text(refusal)) == ids[-1:] and case.effects('a') == [1]
    result = case.confirm_id(ids[-1])
    if reconnects or not retries:
        assert 'Send the held call again' in text(result)
        result = case.call(step)
    assert succeeds(result) and case.effects('a') == [2]


def test_changed_path_is_held_until_it_is_confirmed(case):
    case.start()
    since, steps = case.api.mark(), (case.step('a'), case.step('files/', fresh='path'), case.step('b', LIMITED))
    assert case.call(*steps)['isError']
    retry = case.call(*steps)
    assert retry['isError'] and 'was not sent' in text(retry) and case.api.effects(since=since) == 2
    assert succeeds(case.confirm(retry)) and case.api.effects(since=since) == 5


@pytest.mark.slow
def test_retry_may_skip_what_it_finds_and_go_on_to_new_paths(case):
    case.start()
    label = case.step('label', unless=case.step('read', answer(404), method='GET'))
    steps = label, case.step('a', LIMITED), case.step('b')
    assert case.call(*steps)['isError']
    assert succeeds(case.call(*steps)) and case.effects('label', 'a', 'b') == [1, 1, 1]


@pytest.mark.slow
def test_success_that_mentions_an_error_is_not_taken_for_a_failure(case):
    """The tool ignores the refusal of its last write. An intended repeat must not get a silent replay."""
    case.start()
    steps = (case.step('a', answer(body=b'{"title": "Fix the error"}')),
             case.step('label', answer(422, works=False), optional=True))
    assert not case.op('show', operation(case.call(*steps))['id'])['tool_error']
    assert case.is_held(*steps)


@pytest.mark.slow
def test_retry_is_held_after_the_agents_own_delete_at_that_host(case):
    run = case.shell.open(*case.setup.config, '--host', '127.0.0.1')
    case.start()
    steps = case.step('a'), case.step('b', LIMITED, LIMITED)
    assert case.call(*steps)['isError']
    run.curl('-XDELETE', case.elsewhere()['url'])
    assert not case.is_held(*steps)
    run.curl('-XDELETE', case.step('a/1')['url'])
    assert case.is_held(*steps)
    run.end()


def test_retry_after_a_host_timeout_goes_to_the_server_once_the_call_has_failed(case):
    hold = Hold()
    client = case.start()
    steps = case.step('a'), case.step('b', held(hold, LIMITED))
    first = case.begin(*steps)
    hold.wait_entered()
    client.send(method='notifications/cancelled', params={'requestId': first, 'reason': 'timeout'})
    retry = case.begin(*steps)
    client.request('ping')
    hold.release()
    assert succeeds(client.result(retry)) and case.effects('a', 'b') == [1, 1]


@pytest.mark.slow
@pytest.mark.parametrize('nesting', ['options', 'run outside'])
def test_new_wrapper_retries_only_if_it_intercepts_the_same(case, nesting):
    case.start(nesting=nesting)
    steps = case.step('a'), case.step('b', LIMITED)
    assert case.call(*steps)['isError']
    case.client.close()
    case.start(nesting=nesting, hosts=('--host', 'localhost'))
    assert case.is_held(*steps)
    case.start(nesting=nesting)
    assert succeeds(case.call(*steps)) and case.effects('a', 'b') == [1, 1]


@pytest.mark.skipif(ON_POSTGRES, reason='a task would need an API key')
def test_retry_inside_a_task_is_replayed_when_the_task_restarts(case):
    steps = case.step('a'), case.step('b', LIMITED)
    case.start('--task', case.name, nesting='run outside')
    assert case.call(*steps, report='plain') and succeeds(case.call(*steps, report='plain'))
    case.client.close()
    case.start('--task', case.name, nesting='run outside')
    result = case.call(*steps, report='plain')
    assert (outcome(result), 'obj_' in str(result), case.effects('a', 'b')) == ('replayed', True, [1, 1])


@pytest.mark.slow
@pytest.mark.skipif(ON_POSTGRES, reason='a task would need an API key')
@pytest.mark.parametrize('fresh', [None, 'body'])
def test_restarted_task_finishes_a_failed_call_by_confirming_it(case, monkeypatch, fresh):
    """A new token makes it another environment, so the call is held. Only a second confirmation repeats a creation."""
    steps = case.step('a', fresh=fresh), case.step('b', LIMITED)
    case.start('--task', case.name, nesting='run outside')
    assert case.call(*steps)['isError']
    case.client.close()
    monkeypatch.setitem(case.shell.variables, 'API_TOKEN', 'new')
    case.start('--task', case.name, nesting='run outside')
    result = case.confirm(case.call(*steps))
    assert (succeeds(result), case.effects('a', 'b')) == ((False, [1, 0]) if fresh else (True, [1, 1]))
    assert succeeds(case.confirm(result if fresh else case.call(*steps))) and case.effects('a') == [2]


@pytest.mark.slow
@pytest.mark.skipif(ON_POSTGRES, reason='a task would need an API key')
def test_restarted_task_holds_only_the_call_whose_creation_it_deleted(case):
    """A call that deleted its own temporary item is still replayed."""
    kept, temporary, deleted = (case.step(name, answer(body=b'{"id":"%s7"}' % name.encode())) for name in 'abc')
    calls = [kept], [temporary, case.step('b/b7', method='DELETE')], [deleted]
    case.start('--task', case.name, nesting='run outside')
    assert all(succeeds(case.call(*steps)) for steps in calls)
    assert succeeds(case.call(case.step('c/c7', method='DELETE'), tool='run_command'))
    case.client.close()
    case.start('--task', case.name, nesting='run outside')
    results = [case.call(*steps) for steps in calls]
    assert [outcome(result) for result in results] == ['replayed', 'replayed', 'possible-repeat']
    assert succeeds(case.confirm(results[2])) and case.effects('a', 'b', 'c') == [1, 1, 2]


@pytest.mark.slow
@pytest.mark.parametrize('status, tool', [(418, 'create_issue'), (429, 'create_issue'), (429, 'run_command')])
def test_retry_that_fails_before_its_first_write_keeps_the_task(case, status, tool):
    """After a 418, the server rejects the call as invalid."""
    case.start()
    steps = case.step('read', answer(200), answer(status), method='GET'), case.step('a'), case.step('b', LIMITED)
    assert case.call(*steps, tool=tool)['isError'] and case.call(*steps, tool=tool)['isError']
    assert succeeds(case.call(*steps, tool=tool)) and case.effects('a', 'b') == [1, 1]


@pytest.mark.slow
def test_retry_is_held_if_the_run_only_observes(case):
    case.start('--observe', nesting='run outside')
    steps = case.step('a'), case.step('b', LIMITED)
    assert case.call(*steps)['isError'] and case.is_held(*steps)


@pytest.mark.slow
def test_retry_is_held_after_a_gateway_restart(case):
    case.start()
    steps = case.step('a'), case.step('b', LIMITED)
    assert case.call(*steps)['isError']
    case.client.close()
    case.shell.stop_gateway()
    assert not list(case.shell.data.glob('mcp-flags-*'))
    case.start()
    assert case.is_held(*steps)


UNSAFE_FIRST_STEPS = {
    'no creation': lambda case: case.step('a', answer(200)),
    'idempotent': lambda case: case.step('a', method='PUT'),
    'credential': lambda case: case.step('a', answer(body=b'{"access_token": "s3cr3t"}')),
    'oversized': lambda case: case.step('a', size=100_000),
    'WebSocket': lambda case: case.step('a', method='GET', headers={'Connection': 'Upgrade', 'Upgrade': 'websocket'}),
    'hooked client': lambda case: case.elsewhere(),
    'tunnelled': lambda case: case.elsewhere(client='curl'),
}


@pytest.mark.parametrize('first', UNSAFE_FIRST_STEPS)
def test_retry_is_held_after_anything_that_it_would_repeat(case, first):
    case.start()
    steps = UNSAFE_FIRST_STEPS[first](case), case.step('b', LIMITED)
    assert text(case.call(*steps)) == 'Error: HTTP 429'
    assert case.is_held(*steps)


@pytest.mark.slow
@pytest.mark.parametrize('nesting, client', [('options', 'kept'), ('run outside', 'tunnel'),
                                             pytest.param('run outside', 'node', marks=NEEDS_NODE)])
def test_open_connection_to_another_host_counts_only_when_it_is_used(case, nesting, client):
    case.start(nesting=nesting)
    elsewhere = case.elsewhere(client=client)
    assert not case.call(elsewhere).get('isError')
    step = case.step('a', LIMITED, client=client)
    assert case.call(step)['isError'] and succeeds(case.call(step))
    steps = elsewhere, case.step('b', LIMITED)
    assert case.call(*steps)['isError'] and case.is_held(*steps)


def test_traffic_of_the_host_and_of_other_servers_does_not_count(case):
    hold, run = Hold(), case.shell.open(*case.setup.config, '--host', case.setup.host)
    argv = (BINARY, 'mcp', *case.setup.config, '--wrap', '--', sys.executable, SERVER, case.log)
    case.client, second = clients = [Client((*argv, name), cwd=case.shell.home, env=run.env) for name in 'ab']
    case.shell.clients += clients
    step = case.step('a', held(hold, LIMITED))
    first = case.begin(step)
    hold.wait_entered()
    edit = case.step('edit', answer(200), answer(200))
    assert [run.curl('-dx', each['url'])[0] for each in (edit, case.elsewhere())] == [200, 201]
    assert succeeds(second.call('create_issue', steps=[edit, case.elsewhere()]))
    hold.release()
    assert case.client.result(first)['isError']
    assert succeeds(case.call(step)) and case.effects('a') == [1]
    assert '4 writes' in run.end()


@pytest.mark.parametrize('report, steps', [
    ('always', lambda case: []),
    ('always', lambda case: [case.step('a', method='GET')]),
    ('always', lambda case: [case.step('a')]),
    ('always', lambda case: [case.step('a', LIMITED, tries=2)]),
    ('hidden', lambda case: [case.step('a', LIMITED)]),
], ids=['no request', 'only a read', 'last write delivered', 'the server retried', 'no error'])
def test_retry_is_held_unless_the_last_write_explains_the_error(case, report, steps):
    case.start()
    steps = [*steps(case), case.step('end', method='GET')]
    case.call(*steps, report=report)
    assert case.is_held(*steps, report=report)


def test_reads_over_post_and_parallel_read_calls_do_not_count(case):
    hold = Hold()
    case.start()
    steps = case.step('search', answer(200)), case.step('a', held(hold, LIMITED))
    first = case.begin(*steps)
    hold.wait_entered()
    assert not case.call(case.step('read', method='GET'), tool='get_issue').get('isError')
    hold.release()
    assert case.client.result(first)['isError'] and succeeds(case.call(*steps))


@pytest.mark.slow
def test_only_tools_that_read_may_repeat_a_failed_post(case):
    case.start('--guard', f'POST /{case.name}/get_guarded/x', '--guard', 'find_guarded')
    for tool, more, effects in [
            ('get_issue', {}, 2), ('API-query-data-source', {}, 2), ('find_page', {'query': 'a'}, 2),
            ('get_guarded', {}, 1), ('find_guarded', {}, 1), ('execute_sql', {}, 1), ('query', {}, 1),
            ('query_table', {'sql': 'INSERT'}, 1), ('fetch', {'method': 'POST'}, 1)]:
        step = case.step(f'{tool}/x', answer(502), answer(200))
        since = case.api.mark()
        assert [bool(case.call(step, tool=tool, **more).get('isError')) for _ in range(2)] == [True, effects == 1], tool
        assert case.api.effects(since=since) == effects, tool


def test_post_of_a_read_is_a_write_while_a_write_call_runs(case):
    hold = Hold()
    case.start()
    write, step = case.begin(case.step('a', held(hold, answer(201)))), case.step('b', answer(502), answer(200))
    hold.wait_entered()
    assert all(case.call(step, tool='get_issue')['isError'] for _ in range(2)) and case.effects('b') == [1]
    hold.release()
    assert succeeds(case.client.result(write)) and not case.call(step, tool='get_issue').get('isError')


def test_calls_that_overlapped_are_held(case):
    hold = Hold()
    case.start()
    slow, quick = case.step('a', held(hold, LIMITED)), case.step('b', LIMITED)
    first = case.begin(slow)
    hold.wait_entered()
    assert case.call(quick)['isError']
    hold.release()
    assert case.client.result(first)['isError']
    assert case.is_held(slow) and case.is_held(quick)


@pytest.mark.slow
def test_retry_keeps_its_task_when_another_call_overlaps_it(case):
    retrying, other = Hold(), Hold()
    case.start()
    steps = case.step('read', answer(200), held(retrying), method='GET'), case.step('a'), case.step('b', LIMITED)
    assert case.call(*steps)['isError']
    retry = case.begin(*steps)
    retrying.wait_entered()
    parallel = case.begin(case.step('c', held(other), method='PATCH'))
    other.wait_entered()
    retrying.release()
    assert succeeds(case.client.result(retry))
    other.release()
    assert succeeds(case.client.result(parallel)) and case.effects('a', 'b', 'c') == [1, 1, 1]


@pytest.mark.slow
def test_new_call_beside_a_retry_is_not_taken_for_a_changed_request(case):
    hold = Hold()
    client = case.start()
    steps = case.step('read', answer(200), held(hold), method='GET'), case.step('a'), case.step('b', LIMITED)
    assert case.call(*steps)['isError']
    retry = case.begin(*steps)
    hold.wait_entered()
    other = case.begin(case.step('a', size=2))
    eventually(lambda: sum(each['state'] == 'running' for each in case.op('list')['operations']) >= 2)
    hold.release()
    assert succeeds(client.result(retry)) and succeeds(client.result(other))
    assert case.effects('a', 'b') == [2, 1]


@pytest.mark.slow
def test_retry_is_held_while_the_server_works_on_another_write(case):
    hold = Hold()
    case.start()
    step = case.step('a', LIMITED)
    assert case.call(step)['isError']
    other = case.begin(case.step('b', held(hold)))
    hold.wait_entered()
    assert case.is_held(step)
    hold.release()
    assert succeeds(case.client.result(other)) and succeeds(case.call(step))


@pytest.mark.slow
def test_retry_is_held_while_the_server_waits_for_a_write_of_the_failed_call(case):
    writing, reading = Hold(), Hold()
    case.start()
    steps = case.step('a', held(writing), detach=True), case.step('read', held(reading, answer(500)), method='GET')
    first = case.begin(*steps)
    writing.wait_entered()
    reading.release()
    assert case.client.result(first)['isError'] and case.is_held(*steps)
    writing.release()


@pytest.mark.parametrize('later, tool', [({}, 'get_issue'), ({'method': 'DELETE'}, 'update_issue')],
                         ids=['a write outside a write call', 'a DELETE'])
def test_retry_is_held_after(case, later, tool):
    case.start()
    steps = case.step('a'), case.step('b', LIMITED)
    assert case.call(*steps)['isError']
    case.call(case.step('c', **later), tool=tool)
    assert case.is_held(*steps)


def test_write_that_another_call_made_is_not_replayable(case):
    """The second call is given the response that the first one missed, but its own task does not remember that."""
    hold, signal = Hold(), case.shell.home / (case.name + '.signal')
    case.start()
    first = case.begin(case.step('a', held(hold), until=str(signal)))
    hold.wait_entered()
    signal.touch()
    assert case.client.result(first)['isError']
    hold.release()
    steps = case.step('a'), case.step('b', LIMITED)
    assert text(case.call(*steps)) == 'Error: HTTP 429' and case.effects('a') == [1]
    assert case.is_held(*steps)


def test_call_whose_server_died_stays_unknown_and_shows_its_write(case):
    case.start()
    steps = case.step('a'), case.step('b', LIMITED)
    call = operation(case.call(*steps, report='exit'))
    case.start()
    assert (outcome(case.call(*steps, report='exit')), case.calls()) == ('unknown', 1)
    assert [write['state'] for write in case.op('show', call['id'])['http_writes']][0] == 'completed'


@pytest.mark.parametrize('fresh', ['body', 'key'])
def test_changed_request_is_held_until_it_is_confirmed(case, fresh):
    case.start()
    steps = case.step('a', fresh=fresh), case.step('b', LIMITED)
    assert case.call(*steps)['isError']
    retry = case.call(*steps)
    assert retry['isError'] and 'was not sent' in text(retry) and case.effects('a', 'b') == [1, 0]
    assert case.is_held(*steps)
    assert succeeds(case.confirm(retry)) and case.effects('a', 'b') == [2, 1]


@pytest.mark.parametrize('report', ['isError', 'rpc'])
def test_unknown_write_is_never_repeated_and_the_model_is_told(case, report):
    case.start()
    step = case.step('a', answer(504), tries=2)
    assert 'Counterfoil' not in text(case.call(step, report=report))
    for _ in range(2):
        retry = case.call(step, report=report)
        assert retry['isError'] and 'may or may not have happened' in text(retry) and case.effects('a') == [1]
    write = re.search(r'\(operation (\w+)\)', text(retry))[1]
    case.op('resolve', write, '--did-not', '--why', 'checked')
    assert succeeds(case.call(step, report=report)) and case.effects('a') == [2]


def test_confirmation_covers_the_http_write_but_not_the_servers_own_retries(case):
    case.start('--guard', 'POST /*/a')
    step = case.step('a', answer(), answer(), answer(504), tries=2)
    assert succeeds(case.call(step))
    assert succeeds(case.confirm(case.call(step))) and case.effects('a') == [2]
    assert case.confirm(case.call(step))['isError'] and case.effects('a') == [3]


@pytest.mark.slow
def test_retry_of_a_confirmed_call_is_still_confirmed(case):
    case.start('--guard', 'POST /*/a')
    step = case.step('a', answer(), LIMITED)
    assert succeeds(case.call(step))
    assert case.confirm(case.call(step))['isError']
    assert succeeds(case.call(step)) and case.effects('a') == [2]


@pytest.mark.parametrize('options', [(), ('--guard', 'POST /*')], ids=['plain', 'guarded'])
def test_retry_of_a_confirmed_call_does_not_repeat_what_that_call_created(case, options):
    case.start(*options)
    steps = case.step('a'), case.step('b', answer(), LIMITED), case.step('c')
    assert succeeds(case.call(*steps)) and case.confirm(case.call(*steps))['isError']
    assert succeeds(case.call(*steps)) and case.effects('a', 'b', 'c') == [2, 2, 2]

    steps = case.step('changed', fresh='body'), case.step('d', answer(), LIMITED)
    assert succeeds(case.call(*steps)) and case.confirm(case.call(*steps))['isError']
    assert 'was not sent' in text(case.call(*steps)) and case.effects('changed', 'd') == [2, 1]


@pytest.mark.slow
def test_retry_is_held_after_a_status_that_does_not_say_whether_the_write_executed(case):
    case.start()
    for status in (499, 507):
        step = case.step(status, answer(status))
        assert case.call(step)['isError'] and case.is_held(step) and case.effects(status) == [1]


def test_call_with_an_idempotency_key_replays_its_error(case):
    client = case.start()
    key, steps = {'io.counterfoil/token': case.name}, [case.step('a', LIMITED)]
    assert [outcome(client.call('create_issue', key, steps=steps)) for _ in range(2)] == ['created', 'replayed']
    assert case.calls() == 1


@pytest.mark.slow
def test_approved_call_is_held_after_an_error_and_its_confirmation_covers_both_layers(case):
    def approved(result):
        id = operation(result)['id']
        case.shell.ask('approve', id, '--yes', '--fingerprint', case.op('show', id)['fingerprint'])
        eventually(lambda: case.op('show', id)['response'])
        return case.op('show', id)
    case.start('--guard', 'POST /*/a', '--approve', 'create_issue')
    steps = case.step('a'), case.step('b', LIMITED)
    assert len(approved(case.call(*steps))['http_writes']) == 2
    case.call(*steps)  # fetches the result
    held_call = case.call(*steps)
    assert outcome(held_call) == 'possible-repeat' and case.calls() == 1
    assert not approved(case.confirm(held_call))['tool_error'] and case.effects('a', 'b') == [2, 1]


def test_call_is_shown_with_its_writes_and_not_as_failed_beside_a_completed_one(case):
    def printed(*arguments):
        return case.shell.run('op', *arguments, '--data', case.shell.data).stdout
    case.start()
    partial = operation(case.call(case.step('a'), case.step('b', answer(422, works=False))))['id']
    refused = operation(case.call(case.step('c', answer(422, works=False))))['id']
    listed = {each['id']: each for each in case.op('list')['operations']}
    status = case.shell.attach(*case.setup.config).call('counterfoil_status', operation=partial)['structuredContent']
    for shown in (listed[partial], case.op('show', partial), status):
        assert (shown['state'], shown['tool_error'], shown['resource']) == ('completed', True, None)
        assert [(write['path'][-2:], write['state']) for write in shown['http_writes']] == \
            [('/a', 'completed'), ('/b', 'failed')]
    write = listed[partial]['http_writes'][0]['id']
    assert case.op('show', write)['attempts'][0]['step'] == partial
    assert re.search(rf'{partial} +tool_error ', printed('list'))
    assert re.search(rf'HTTP writes +{write} +completed +POST', printed('show', partial))
    failed = {each['id'] for each in case.op('list', '--state', 'failed')['operations']}
    assert refused in failed and partial not in failed
