"""With COUNTERFOIL_TASK_SECRET, a run with an empty store finds its task's items by their markers."""
import concurrent.futures
import contextlib
import datetime
import http.client
import itertools
import json
import pathlib
import re
import sys
import time
import urllib.parse
import uuid
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from harness.mcp import SERVER, Client
from harness.postgres import ON_POSTGRES
from harness.remote_mcp import RemoteClient, RemoteServer
from harness.run import Shell
from harness.upstream import Exchange, Hold, Upstream, answer, behaviour, held
from harness.waiting import WAIT_SECONDS, eventually
from upgrade.scenario import start_upstream

from .test_task_evidence import basic
from .test_wrapped_servers import POSTING

VARIABLE, SECRET = 'COUNTERFOIL_TASK_SECRET', 'sixteen-bytes-ok'
ISSUES, PULLS, COMMENTS = '/repos/a/b/issues', '/repos/a/b/pulls', '/repos/a/b/issues/1/comments'
MARKER = re.compile(r'\n\n<!-- counterfoil:([a-z2-7]+) -->')
RECORDED = 'abuk7jhlq4z3bbyqqgx6nxhzdjuxpjqhwrrfw6bx7exqkqrzv3gr7pqzl2v73e4s'
PAGE_SIZE = 100
Item = dict[str, Any]
numbers = itertools.count(1000)


def stamp(seconds_ago: float = 0) -> str:
    return time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(time.time() - seconds_ago))


class Forge:
    """GitHub's lists: comments are oldest first, and the issues include the pull requests."""

    def __init__(self, server: Upstream) -> None:
        self.server, self.reads, self.writes, self.loses_responses = server, 0, 0, False
        self.items: list[Item] = []
        self.lists_only_own = False
        server.default = behaviour(lambda exchange: self.respond(exchange))

    def add(self, path: str, **fields: Any) -> Item:
        item = {'id': next(numbers), 'path': path, 'created_at': stamp(), **fields}
        self.items.append(item)
        return item

    def respond(self, exchange: Exchange) -> None:
        request, headers = exchange.request, [('Content-Type', 'application/json')]
        user = request.get('Authorization', '').removeprefix('Bearer ').partition('-')[0]
        if request.method == 'DELETE':
            self.items = [item for item in self.items if not request.path.endswith(f'/{item["id"]}')]
            exchange.answer(200, headers, b'{}')
        elif request.method == 'POST':
            self.writes += 1
            item = self.add(request.path, user=user, **request.json())
            exchange.answer(502 if self.loses_responses else 201, headers, json.dumps(item).encode())
        else:
            self.reads += 1
            listed = [item for item in self.items if request.path in (item['path'], item['path'] == PULLS and ISSUES)]
            if self.lists_only_own:
                listed = [item for item in listed if item['user'] == user]
            if request.path != COMMENTS:
                listed.reverse()
            start = int(request.target.partition('?start=')[2] or 0)
            if listed[start + PAGE_SIZE:]:
                headers.append(('Link', f'<{request.path}?start={start + PAGE_SIZE}>; rel="next"'))
            exchange.answer(200, headers, json.dumps(listed[start:start + PAGE_SIZE]).encode())


class Runner:
    """A run with an access token of its own."""

    def __init__(self, shell: Shell, forge: Forge, options: tuple[Any, ...], secret: str | None) -> None:
        self.shell, self.url, self.token = shell, forge.server.url, f'Bearer token-{next(numbers)}'
        self.run = shell.open(*options, env={VARIABLE: secret} if secret else {})

    def begin(self, path: str, method: str = 'POST', headers: Item | None = None,
              **fields: str) -> http.client.HTTPConnection:
        connection = http.client.HTTPConnection('127.0.0.1', self.run.port, timeout=WAIT_SECONDS)
        connection.request(method, self.url + path, json.dumps(fields) if fields else None, {
            'Proxy-Authorization': self.run.authorization, 'Authorization': self.token, 'X-Tenant-Id': 'acme',
            'X-Flavour': 'plain', 'Content-Type': 'application/json', **(headers or {})})
        return connection

    def send(self, path: str, status: int = 201, **more: Any) -> Any:
        with contextlib.closing(self.begin(path, **more)) as connection:
            response = connection.getresponse()
            body = json.load(response)
        assert response.status == status, body
        return body

    def comment_as(self, token: str) -> Any:
        return self.send(COMMENTS, body='ok', headers={'Authorization': f'Bearer {token}'})

    def report(self) -> str:
        return '\n'.join([self.run.end(), *self.run.report])


Start = Callable[..., Runner]


@pytest.fixture(scope='module')
def machines(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Shell]]:
    """They share neither a store nor its keys."""
    shells = [Shell(tmp_path_factory.mktemp('machine')) for _ in range(3)]
    for shell in shells if ON_POSTGRES else ():
        shell.under((), ('true',))
        shell.variables['COUNTERFOIL_KEY'] = shell.ask('key', 'create', '--account', 'team', '--agent', 'ci')['key']
    yield shells
    for shell in shells:
        shell.stop()


@pytest.fixture
def forge(plain: Upstream) -> Forge:
    return Forge(plain)


@pytest.fixture
def start(machines: list[Shell], forge: Forge, request: pytest.FixtureRequest) -> Iterator[Start]:
    def start_on(machine: int, *options: Any, task: str = request.node.name, secret: str | None = SECRET,
                 profile: str = 'github') -> Runner:
        target = f'{profile}=127.0.0.1:{forge.server.port}'
        runner = Runner(machines[machine], forge, ('--task', task, '--profile', target, *options), secret)
        stack.callback(runner.run.process.terminate)
        return runner

    with contextlib.ExitStack() as stack:
        yield start_on


def test_each_identical_write_gets_its_own_item(start: Start, forge: Forge) -> None:
    texts, first = ['ok', 'other', 'ok'], start(0)
    results = [first.send(COMMENTS, body=text) for text in texts]
    assert [result['body'] for result in results] == texts
    second = start(1)
    assert [second.send(COMMENTS, body=text) for text in texts] == results
    results.append(second.send(COMMENTS, body='ok'))
    assert '4 writes, 3 replayed' in second.report()
    for machine in range(3):  # their stores lack one, none and all of the items
        again = start(machine)
        assert [again.send(COMMENTS, body=text) for text in [*texts, 'ok']] == results
    assert (forge.writes, forge.reads) == (4, 5)
    data = second.shell.data
    verify = ('audit', 'verify', data, '--vkey', (data / 'keys/audit.vkey').read_text().strip(), '--state', data)
    second.shell.stop_gateway()
    assert (verified := second.shell.run(*verify)).returncode == 0, verified.stdout + verified.stderr


@pytest.mark.skipif(ON_POSTGRES, reason='a task needs an API key on PostgreSQL')
@pytest.mark.parametrize('headers', [{}, {'Authorization': basic('ann')}])
def test_a_recorded_marker_is_still_valid(shell: Shell, headers: Item) -> None:
    """A rerun may install a newer release, so neither the format nor the digests may change. They cover the port."""
    forge = Forge(start_upstream())
    try:
        item = forge.add(ISSUES, title='a', body=f'b\n\n<!-- counterfoil:{RECORDED} -->', created_at=None)
        options = ('--task', 'a', '--profile', f'github=127.0.0.1:{forge.server.port}',
                   *shell.configure(tokens={'retention': 'forever'}))
        found = Runner(shell, forge, options, SECRET).send(ISSUES, headers=headers, title='a', body='b')
        assert found['id'] == item['id']
    finally:
        forge.server.stop()


@pytest.mark.slow
def test_items_that_the_store_knows_do_not_count_twice(start: Start, forge: Forge) -> None:
    first = start(0).send(COMMENTS, body='ok')
    for machine in (1, 1, 0):
        again = start(machine)
        assert again.send(COMMENTS, body='ok') == first
        assert again.send(COMMENTS, body='ok')['id'] == forge.items[1]['id']
    assert again.send(COMMENTS, body='new') and forge.writes == 3


def test_a_reworded_write_is_held_and_the_original_is_still_replayed(start: Start, forge: Forge) -> None:
    first, second = start(0).send(ISSUES, title='Pump leaks', body='Badly'), start(1)
    problem = json.dumps(second.send(ISSUES, 409, title='Leaking pump', body='Badly'))
    assert 'Pump leaks' in problem and str(first['id']) in problem and '<!--' not in problem
    assert second.send(ISSUES, title='Pump leaks', body='Badly') == first
    assert second.send(ISSUES, title='Valve sticks') and forge.writes == 2


def test_a_hold_quotes_no_marker(start: Start) -> None:
    """Not even one that the end of a quotation cuts in two."""
    first = start(0)
    for text in ('First', 'Second', 'Third' * 30):
        first.send(ISSUES, body=text, title='Long' * 200)
    detail = start(1).send(ISSUES, 409, title='Other')['detail']
    assert 'Second' in detail and 'Third' in detail and '<!--' not in detail


def test_op_repeat_and_exact_send_a_different_write(start: Start, forge: Forge) -> None:
    start(0).send(ISSUES, title='a')
    second = start(1)
    operation = re.findall(r'op repeat (\w+)', json.dumps(second.send(ISSUES, 409, title='b')))[0]
    assert second.shell.run('op', 'repeat', operation).returncode == 0
    second.send(ISSUES, title='b')
    exact = start(2, '--exact')
    assert [exact.send(ISSUES, title=title)['id'] for title in 'cba'] == [item['id'] for item in forge.items[::-1]]


@pytest.mark.parametrize('other', [{'task': 'another'}, {'secret': SECRET + '!'}, {'secret': None}])
def test_another_task_or_secret_finds_nothing(start: Start, forge: Forge, other: Item) -> None:
    start(0).send(ISSUES, title='a', body='b')
    second = start(1, **other)
    second.send(ISSUES, title='a', body='b')
    expected = (64, 2) if all(other.values()) else (32, 1)
    assert (len(MARKER.findall(forge.items[1]['body'])[0]), forge.reads) == expected
    assert [item['body'] for item in second.send(ISSUES, 200, method='GET')] == ['b', 'b']


def test_a_store_remembers_its_task_when_the_secret_changes(start: Start, forge: Forge) -> None:
    ids = {start(0, secret=secret).send(ISSUES, title='a')['id'] for secret in (SECRET, None, SECRET + '!')}
    assert len(ids) == forge.writes == 1


@pytest.mark.slow
def test_other_routes_in_the_list_hold_nothing(start: Start, forge: Forge) -> None:
    first = start(0)
    first.send(PULLS, title='a', body='b')
    first.send(ISSUES, title='a', body='b', headers={'X-Tenant-Id': 'other'})
    assert start(1).send(ISSUES, title='a', body='b') and forge.writes == 3


@pytest.mark.parametrize('lists_only_own, tokens', [
    (False, 'bob-1 ann-1'), (False, 'ann-2 bob-2'), (False, 'bob-1 ann-2'), (False, 'ann-1 ann-1 bob-1'),
    (True, 'bob-2 ann-2'), (True, 'eve-1 bob-2 ann-1')])
def test_each_user_gets_their_own_item(start: Start, forge: Forge, lists_only_own: bool, tokens: str) -> None:
    forge.lists_only_own, first, second = lists_only_own, start(0), start(1, '--exact')
    earlier = [first.comment_as(token) for token in ('ann-1', 'bob-1')]
    results = [second.comment_as(token) for token in tokens.split()]
    assert [result['user'] for result in results] == re.findall('[a-z]+', tokens)
    assert all(result in results for result in earlier) and forge.writes == len(results)


@pytest.mark.slow
def test_parallel_users_get_their_own_items(start: Start, forge: Forge) -> None:
    tokens = [f'user{number}' for number in range(8)]
    results = list(map(start(0).comment_as, tokens))
    with concurrent.futures.ThreadPoolExecutor(len(tokens)) as pool:
        assert list(pool.map(start(1).comment_as, tokens[::-1])) == results[::-1]
    assert forge.writes == len(tokens)


def test_a_new_cookie_needs_no_new_scan(start: Start, forge: Forge) -> None:
    runner = start(0)
    for text in 'ab':
        runner.send(COMMENTS, body=text, headers={'Cookie': f'session={text}'})
    assert forge.reads == 1


def test_a_chosen_key_names_its_write(start: Start, forge: Forge) -> None:
    def send_all(runner: Runner, keys: str) -> Item:
        return {key: runner.send(COMMENTS, body='ok', headers={'Idempotency-Key': key}) for key in keys}
    assert send_all(start(0), 'ab') == send_all(start(1), 'bba') and forge.writes == 2


@pytest.mark.parametrize('options', [('--exact',), ('--once', 'POST /repos/*')])
def test_a_random_key_may_change(start: Start, forge: Forge, options: tuple[str, ...]) -> None:
    first, second = (start(machine, *options).send(COMMENTS, body='ok', headers={'Idempotency-Key': str(uuid.uuid4())})
                     for machine in range(2))
    assert first == second and forge.writes == 1


@pytest.mark.slow
@pytest.mark.parametrize('path', [ISSUES, COMMENTS])
def test_of_copies_the_oldest_counts_unless_it_predates_the_marker(start: Start, forge: Forge, path: str) -> None:
    first = start(0).send(path, body='Pump leaks')
    text = forge.items[0]['body']
    forge.add(path, body=text, created_at=stamp(3600))
    forge.items.reverse()
    forge.add(path, body=text)
    forge.add(path, body=f'> {text}\n\nReally?')
    second = start(1)
    assert second.send(path, body='Pump leaks') == first
    assert second.send(path, body='Valve sticks') and forge.writes == 2


@pytest.mark.parametrize('copy', ['> Pump leaks{}\n\nReally?', 'Ann wrote:\n> Pump leaks{}', 'Something else{}'])
def test_an_item_that_does_not_resemble_the_write_is_not_replayed(start: Start, forge: Forge, copy: str) -> None:
    """Nor does it, or a later item, hold the write."""
    texts, first, second, third = ('Pump leaks', 'Fixed'), start(0), start(1), start(2)
    earlier = [first.send(COMMENTS, body=text) for text in texts]
    forge.add(COMMENTS, body=copy.format(forge.items.pop(0)['body'].removeprefix('Pump leaks')))
    results = [second.send(COMMENTS, body=text) for text in texts]
    assert [result['id'] for result in results] == [forge.items[-1]['id'], earlier[1]['id']]
    assert 'its marker is only in a rewritten item or a copy' in second.report()
    operations = second.shell.ask('op', 'list')['operations']
    assert min(each['expires'] for each in operations) > stamp(-3600)  # or a purge would bring back the hold
    assert [third.send(COMMENTS, body=text) for text in texts] == results and forge.writes == 3
    assert third.send(COMMENTS, body='More') and 'rewritten' not in third.report()


@pytest.mark.parametrize('path, fields, edited', [
    (COMMENTS, {'body': '- [ ] Test\n- [ ] Deploy'}, '- [x] Test\r\n- [ ] Deploy'),
    (COMMENTS, {'body': '> [!NOTE]\n> Build 7 is running'}, '> [!NOTE]\n> Build 7 has passed'),
    (COMMENTS, {'body': 'Done\n/assign @somebody-else'}, 'Done'),
    (ISSUES, {'title': 'Pump leaks', 'body': 'Badly'}, 'Something else'),
    (ISSUES, {'title': 'Pump leaks'}, 'Details\n\n')])
def test_an_edited_item_is_replayed(start: Start, forge: Forge, path: str, fields: Item, edited: str) -> None:
    start(0).send(path, **fields)
    [item] = forge.items
    item['body'] = edited + item['body'].removeprefix(fields.get('body', ''))
    assert start(1).send(path, **fields)['id'] == item['id'] and forge.writes == 1


def test_a_marker_with_any_digit_changed_is_ignored(start: Start, forge: Forge) -> None:
    start(0).send(COMMENTS, body='ok')
    value = MARKER.findall(forge.items.pop()['body'])[0]
    for index, digit in enumerate(value):
        forge.add(COMMENTS, body=f'ok\n\n<!-- counterfoil:{value[:index]}{"ab"[digit == "a"]}{value[index + 1:]} -->')
    assert start(1).send(COMMENTS, body='ok') and forge.writes == 2


@pytest.mark.slow
@pytest.mark.parametrize('shown, writes', [({'text': 'Q&amp;A: <https://ci.test/1>'}, 1), ({'text': 'Done'}, 2),
                                           ({'text': 'Done', 'edited': {'user': 'B1'}}, 1)])
def test_a_message_may_come_back_with_markup_or_edited(start: Start, plain: Upstream, shown: Item, writes: int) -> None:
    def reply(path: str, **body: Any) -> None:
        plain.always(path, answer(200, [('Content-Type', 'application/json')], json.dumps(body).encode()))

    path, message = '/api/chat.postMessage', {'channel': 'C1', 'text': 'Q&A: https://ci.test/1'}
    reply(path, ok=True)
    reply('/api/conversations.history', messages=[])
    start(0, profile='slack').send(path, 200, **message)
    item = {'ts': f'{time.time():.6f}', **shown, 'metadata': plain.seen(path)[0].json()['metadata']}
    reply('/api/conversations.history', messages=[item])
    assert start(1, profile='slack').send(path, 200, **message) and len(plain.seen(path)) == writes
    start(2, profile='slack').send(path, 200, **{**message, 'channel': 'C2'})  # there, the item is only a copy
    assert len(plain.seen(path)) == writes + 1


@pytest.mark.slow
def test_an_item_that_the_run_deletes_after_the_scan_is_not_replayed(start: Start, forge: Forge) -> None:
    first, second = start(0), start(1)
    kept, deleted = first.send(COMMENTS, body='a'), first.send(COMMENTS, body='b')
    assert second.send(COMMENTS, body='a') == kept
    second.send(f'{ISSUES}/comments/{deleted["id"]}', 200, method='DELETE')
    assert second.send(COMMENTS, body='b')['id'] == forge.items[1]['id']


def test_a_lost_response_is_recovered_on_both_machines(start: Start, forge: Forge) -> None:
    forge.loses_responses, first = True, start(0)
    first.send(ISSUES, 502, title='a')
    assert first.send(ISSUES, title='a') == start(1).send(ISSUES, title='a') and forge.writes == 1


@pytest.mark.slow
@pytest.mark.parametrize('writes', [1, 50])
def test_extra_requests_on_a_thread_of_100_comments(start: Start, forge: Forge, writes: int) -> None:
    def send_all(runner: Runner) -> list[Item]:
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            return list(pool.map(lambda number: runner.send(COMMENTS, body=f'No. {number}'), range(writes)))

    for _ in range(100):
        forge.add(COMMENTS, body='Me too')
    results = send_all(start(0))
    assert forge.reads == 1
    assert send_all(start(1)) == results and (forge.reads, forge.writes) == (1 + 2, writes)


@pytest.mark.slow
def test_a_client_that_leaves_during_the_scan_can_retry(start: Start, forge: Forge) -> None:
    for machine in range(2):
        hold, runner = Hold(), start(machine)
        forge.server.plan(COMMENTS, held(hold, forge.server.default))
        with contextlib.closing(runner.begin(COMMENTS, body='ok')):
            hold.wait_entered()
            time.sleep(0.1)  # a client that closes at once may only have finished sending
        with contextlib.closing(runner.begin(COMMENTS, body='ok')) as retry:
            hold.release()
            assert json.load(retry.getresponse()).get('id') == forge.items[0]['id']
    assert (forge.writes, forge.reads) == (1, 2)


@pytest.mark.slow
def test_what_an_unfinished_scan_found_counts(start: Start, forge: Forge) -> None:
    first = start(0).send(COMMENTS, body='a')
    for _ in range(21 * PAGE_SIZE):
        forge.add(COMMENTS)
    second = start(1)
    assert second.send(COMMENTS, body='a') == first and second.send(COMMENTS, body='b')
    assert (forge.writes, forge.reads) == (2, 1 + 20)
    assert re.search(f'{COMMENTS}: sent, but not checked, [^(]*$', second.report(), re.M)


@pytest.mark.skipif(ON_POSTGRES, reason='a task needs an API key on PostgreSQL')
def test_a_scan_is_bounded_in_time(shell: Shell, forge: Forge) -> None:
    hold, upstream = Hold(), {'url': forge.server.url, 'profile': 'github'}
    config = shell.configure(upstreams={'default': upstream}, actions={'issues.create': {'probe': {'timeout': '1s'}}})
    forge.server.plan(ISSUES, held(hold, forge.server.default))
    runner = Runner(shell, forge, ('--task', 'a', '--host', f'127.0.0.1:{forge.server.port}', *config), SECRET)
    assert runner.send(ISSUES, title='a') and 'not checked' in runner.report()
    hold.release()


def test_a_scan_goes_back_only_as_far_as_a_task_is_remembered(start: Start, forge: Forge) -> None:
    for _ in range(2 * PAGE_SIZE):
        forge.add(ISSUES, created_at=stamp(32 * 86400))
    runner = start(0)
    assert runner.send(ISSUES, title='a') and forge.reads == 1 and 'not checked' not in runner.report()
    scan = forge.server.seen(ISSUES)[0]
    since = datetime.datetime.fromisoformat(urllib.parse.unquote(scan.target.partition('since=')[2]))
    assert (time.time() - since.timestamp()) // 86400 == 31 and scan.get('Authorization') == runner.token


@pytest.mark.slow
@pytest.mark.parametrize('status', [401, 429])
def test_the_retry_of_a_refused_write_repeats_a_refused_scan(start: Start, forge: Forge, status: int) -> None:
    first, second = start(0).send(ISSUES, title='a'), start(1)
    forge.server.plan(ISSUES, *[answer(status, body=b'{}')] * 2)
    second.send(ISSUES, status, title='a')
    assert second.send(ISSUES, title='a') == first and forge.writes == 1


def test_the_report_names_writes_without_a_marker(start: Start, forge: Forge) -> None:
    runner = start(0)
    runner.send('/repos/a/b/labels', name='bug')
    runner.send(PULLS, title='no body')
    runner.send(COMMENTS, body='x' * (65535 - 60))  # leaves room only for an ordinary marker
    runner.send(f'{ISSUES}/1/labels', name='an edit')
    runner.send(ISSUES, title='marked')
    assert re.findall(r'(/\S+): carries no marker', runner.report()) == ['/repos/a/b/labels', PULLS, COMMENTS]
    assert len(MARKER.findall(forge.items[2]['body'])[0]) == 32


@pytest.mark.slow
@pytest.mark.skipif(ON_POSTGRES, reason='a task needs an API key on PostgreSQL')
def test_the_report_names_tool_calls_or_their_http_writes(start: Start, forge: Forge, remote: RemoteServer) -> None:
    runner = start(0, '--host', remote.host)
    shell = runner.shell
    RemoteClient(runner.run, remote).connect().call()
    forge.server.always('/x', answer(201))
    for tool, server in (('write', (sys.executable, '-IS', SERVER, shell.home)), ('create_issue', POSTING)):
        argv = [shell.binary, 'mcp', '--name', 'mail', '--guard', tool, '--wrap', '--', *server]
        shell.clients.append(Client(argv, cwd=shell.home, env=runner.run.env))
        shell.clients[-1].call(tool, url=f'{forge.server.url}/x')
    assert re.findall(r'(\S+): carries no marker', runner.report()) == [
        f'{remote.host}/create_issue', 'mail/write', f'127.0.0.1:{forge.server.port}/x']


@pytest.mark.skipif(ON_POSTGRES, reason='a task needs an API key on PostgreSQL')
def test_a_short_field_keeps_its_ordinary_marker(shell: Shell, forge: Forge) -> None:
    config = shell.configure(upstreams={'default': {'url': forge.server.url, 'profile': 'square'}},
                             actions={'payments.create': {'downstream_key': None}})
    runner = Runner(shell, forge, ('--task', 'a', '--host', f'127.0.0.1:{forge.server.port}', *config), SECRET)
    assert len(runner.send('/v2/payments', idempotency_key='payment-1')['reference_id']) == 32
    assert 'carries no marker' in runner.report()


@pytest.mark.slow
def test_observe_sends_the_write_and_reports_it(start: Start, forge: Forge) -> None:
    start(0, '--observe').send(ISSUES, title='a')
    second = start(1, '--observe')
    assert second.send(ISSUES, title='a') and forge.writes == 2 and 'without --observe' in second.report()


@pytest.mark.slow
@pytest.mark.parametrize('task', [(), ('--task', 'inner')])
def test_a_nested_run_needs_no_secret(machines: list[Shell], forge: Forge, task: tuple[str, ...]) -> None:
    for shell in machines[:2]:
        inner = shell.argv((*task, '--profile', f'github=127.0.0.1:{forge.server.port}'),
                           ('curl', '-sSf', forge.server.url + ISSUES, '--json', '{"title": "a"}'))
        key = [f'{name}={value}' for name, value in shell.variables.items() if name == 'COUNTERFOIL_KEY']
        ran = shell.under(('--task', 'outer'), ('env', *key, *inner), {VARIABLE: SECRET})
        assert (ran.returncode, forge.writes) == (0, 1), ran.stderr


def test_a_wrapped_server_finds_its_writes(machines: list[Shell], forge: Forge) -> None:
    script = 'curl -sSf "$0" --json \'{"title": "a"}\' > new; env >> new; mv new wrapped; exec "$@"'
    for shell in machines[:2]:
        variables = [f'{name}={value}' for name, value in {**shell.variables, VARIABLE: SECRET}.items()]
        shell.attach('--name', 's', '--wrap', '--', shell.binary, 'run', '--task', 'wrapped', '--profile',
                     f'github=127.0.0.1:{forge.server.port}', '--', 'sh', '-ec', script, forge.server.url + ISSUES,
                     sys.executable, SERVER, shell.home, parent=('env', '-i', *variables))
        eventually((shell.home / 'wrapped').exists)
        assert forge.writes == 1 and SECRET not in (shell.home / 'wrapped').read_text()


@pytest.mark.skipif(ON_POSTGRES, reason='a task needs an API key on PostgreSQL')
def test_the_secret_reaches_no_process_or_file(shell: Shell, forge: Forge) -> None:
    options = ('--task', 'a', '--profile', f'github=127.0.0.1:{forge.server.port}', *shell.configure())
    runner = Runner(shell, forge, options, SECRET)
    runner.send(ISSUES, title='a')
    environments = [pathlib.Path(f'/proc/{pid}/environ') for pid in (runner.run.process.pid, shell.gateway_pid())]
    for file in [*environments, *filter(pathlib.Path.is_file, shell.home.rglob('*'))]:
        with contextlib.suppress(PermissionError, FileNotFoundError):  # only root can read the gateway's environment
            assert SECRET.encode() not in file.read_bytes(), file
    assert VARIABLE not in runner.run.env and SECRET not in runner.report()


@pytest.mark.parametrize('secret', ['', SECRET[:15]])
def test_a_short_secret_is_refused(machines: list[Shell], secret: str) -> None:
    ran = machines[0].under(('--task', 'a'), ('echo', 'started'), {VARIABLE: secret})
    assert (ran.returncode, ran.stdout) == (2, '') and 'at least 16 bytes' in ran.stderr


def test_without_a_task_the_secret_is_only_removed(machines: list[Shell]) -> None:
    ran = machines[0].under((), ('env',), {VARIABLE: SECRET})
    assert ran.returncode == 0 and VARIABLE not in ran.stdout and 'no effect without --task' in ran.stderr


def test_named_users_find_only_their_own_items(start: Start, forge: Forge) -> None:
    """They share a list, and each has a new password on each runner."""
    ids = [start(machine).send(COMMENTS, body='ok', headers={'Authorization': basic(user)})['id']
           for machine, user in ((0, 'ann'), (1, 'bob'), (0, 'bob'), (1, 'ann'))]
    assert ids == ids[::-1] and forge.writes == 2
