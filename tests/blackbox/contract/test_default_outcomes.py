"""Without conditions, a response means the same under either kind of key. Ordinary successes stay successes."""
import gzip
import json
import re
from collections.abc import Callable

import pytest

from harness.client import Response
from harness.gate import Gate, config
from harness.rules import MEDIA, said
from harness.upstream import Hold, Upstream, answer, chunks, held
from harness.versions import parsed

pytestmark = pytest.mark.every_case

HTML = [('Content-Type', 'text/html; charset=utf-8')]
PAGE = b'\n<!DOCTYPE html><h1>Maintenance</h1>'
RPC_ERROR = {'jsonrpc': '2.0', 'id': 1, 'error': {'code': -32603, 'message': 'Internal error'}}
BY_INVOICE = {'unique': {'by': ['invoice']}}
JOB = {'get': '/runs/{response/id}', 'state': '/status', 'completed': ['done'], 'failed': ['failed']}
ACTIONS = {name: {'route': f'POST /{name}/{{case}}', **rules} for name, rules in {
    'unique': BY_INVOICE,
    'keyed': {},
    'listed': {'statuses': {'completed': [302], 'failed': [499, 507, 508]},
               'failed_when': [{'at': '/ok', 'is': False}, {'at': '/error'}]},
    'pages': {'succeeded_when': [{'status': 200}]},
    'busy': {**BY_INVOICE, 'not_sent_when': [{'at': '/error/code', 'is': -32603}]},
    'job': {**BY_INVOICE, 'job': {**JOB, 'every': '1h'}},
    'keyed_job': {'job': {**JOB, 'every': '1h'}},
    'quick_job': {**BY_INVOICE, 'job': {**JOB, 'every': '10ms'}},
    'slow_job': {**BY_INVOICE, 'job': {**JOB, 'every': '1h', 'timeout': '100ms'}},
}.items()}
DOUBTFUL = {
    '302': answer(302, [('Location', '/login')], b''),
    '499': answer(499), '507': answer(507), '508': answer(508),
    'json-rpc': said(RPC_ERROR),
    'ok false': said({'ok': False, 'error': 'fatal_error'}),
    'ok false in latin-1': answer(200, MEDIA, b'{"ok": false, "error": "refus\xe9"}'),
    'page': answer(200, HTML, PAGE),
    'page with 202': answer(202, HTML, PAGE),
    'page in pieces': chunks(b' ', PAGE[:2], PAGE[2:], status=200, headers=HTML),
    'page in gzip': answer(200, [*HTML, ('Content-Encoding', 'gzip')], gzip.compress(PAGE)),
}
Send = Callable[..., Response]


def settings(upstream: Upstream, actions: dict[str, object], **more: object) -> str:
    return json.dumps(config({'url': upstream.url, 'pause': False, **more}, version=2, actions=actions,
                             undeclared='keyed', accounts={'from': 'credential'}, limits={'max_response': '64KiB'},
                             tokens={'max_wait': '20s'}))


def unknown_writes(gate: Gate) -> list[dict[str, object]]:
    return gate.operator('/api/operations?needs_operator=true').json()['operations']


@pytest.fixture(scope='module')
def config_of_file(upstream: Upstream) -> str:
    return settings(upstream, ACTIONS)


@pytest.fixture
def send(gate: Gate, token: str) -> Send:
    def send(path: str, key: str | None = token, **options: object) -> Response:
        return gate.post(path, key, **(options or {'json': {'invoice': 'INV-7'}}))
    return send


@pytest.mark.parametrize('route', ['unique', 'keyed', 'undeclared'])
@pytest.mark.parametrize('name', DOUBTFUL)
def test_doubtful_response_is_unknown(gate: Gate, upstream: Upstream, send: Send, number: int, route: str,
                                      name: str) -> None:
    upstream.plan(path := f'/{route}/{number}', DOUBTFUL[name])
    first, retry = send(path), send(path)
    assert {first.state, first.outcome, retry.state, retry.outcome} == {'unknown'} and len(upstream.seen(path)) == 1
    if route == 'unique':
        assert (retry.status, retry.slug) == (503, 'outcome-unknown')
    else:
        assert (retry.status, retry.body, retry.get('Location')) == (first.status, first.body, first.get('Location'))
    stored = gate.operation(first.operation)
    assert (stored['state'], stored['upstream_status'], stored['response']) == ('unknown', first.status, None)
    assert stored['retry']['advice'] == 'human'
    assert gate.get(f'/.counterfoil/operations/{first.operation}/response').status == 404


@pytest.mark.parametrize('name', ['302', 'json-rpc', 'page'])
@pytest.mark.parametrize('happened, status, count', [(False, 201, 2), (True, 410, 1)])
def test_verdict_replaces_the_stored_response(gate: Gate, upstream: Upstream, send: Send, number: int, name: str,
                                              happened: bool, status: int, count: int) -> None:
    upstream.plan(path := f'/keyed/{number}', DOUBTFUL[name])
    operation = send(path).operation
    [listed] = [each for each in unknown_writes(gate) if each['id'] == operation]
    assert not listed.get('response')
    verdict = {'happened': happened, 'why': 'checked', **({} if happened else {'retry': True})}
    assert gate.operator(f'/api/operations/{operation}/resolve', 'POST', verdict).status == 200
    assert (send(path).status, len(upstream.seen(path))) == (status, count)


def test_page_that_is_too_large_to_store(upstream: Upstream, send: Send, number: int) -> None:
    upstream.plan(path := f'/unique/{number}', answer(200, HTML, page := PAGE + b'x' * 300_000))
    first = send(path)
    assert (first.body, first.state, send(path).slug) == (page, 'unknown', 'outcome-unknown')


@pytest.mark.parametrize('route', ['unique', 'keyed'])
@pytest.mark.parametrize('headers, body, is_form', [
    (HTML, b'OK', False), (HTML, b'{"id": 7}', False), (HTML, b'', False),
    ([('Content-Type', 'application/xml')], b'<payment id="7"/>', False), (HTML, PAGE, True)])
def test_ordinary_success(upstream: Upstream, send: Send, number: int, route: str, headers: list[tuple[str, str]],
                          body: bytes, is_form: bool) -> None:
    form = {'body': b'invoice=7', 'headers': {'Content-Type': 'application/x-www-form-urlencoded'}} if is_form else {}
    upstream.plan(path := f'/{route}/{number}', answer(200, headers, body))
    first, retry = send(path, **form), send(path, **form)
    assert (first.state, retry.outcome, retry.body, len(upstream.seen(path))) == ('completed', 'replayed', body, 1)


@pytest.mark.parametrize('name', ['302', 'page', 'ok false'])
def test_recorded_write_is_not_doubted(gate: Gate, upstream: Upstream, send: Send, number: int, name: str) -> None:
    upstream.always(path := f'/undeclared/{number}', DOUBTFUL[name])
    assert send(path, None).status == send(path, None).status < 400 and len(upstream.seen(path)) == 2
    assert path not in [each['path'] for each in unknown_writes(gate)]


@pytest.mark.parametrize('route, name, state', [
    ('listed', '302', 'completed'), ('listed', '499', 'failed'), ('listed', '507', 'failed'),
    ('listed', 'json-rpc', 'failed'), ('listed', 'ok false', 'failed'), ('pages', 'page', 'completed'),
    ('busy', 'json-rpc', 'queued')])
def test_files_conditions_come_first(upstream: Upstream, send: Send, number: int, route: str, name: str,
                                     state: str) -> None:
    upstream.plan(path := f'/{route}/{number}', DOUBTFUL[name])
    assert send(path).state == state


@pytest.mark.parametrize('error, other', [
    ({'error': 'no_channel'}, {'error': 'no_channel_yet'}),
    ({'error': {'message': 'No', 'code': 'E_CARD'}}, {'error': {'message': 'No', 'code': 'E_TIMEOUT'}}),
    ({'error_code': 400, 'description': 'Bad Request'}, {'error_code': 504}),
    ({'code': 0, 'message': 'Unknown user "a\x1b"'}, {'code': 0, 'message': 'Timed out'})], ids=str)
def test_advised_condition_frees_only_that_error(start_gate: Callable[..., Gate], upstream: Upstream, send: Send,
                                                 number: int, error: dict[str, object],
                                                 other: dict[str, object]) -> None:
    upstream.plan(path := f'/unique/{number}', *(said({'ok': False, **each}) for each in (error, error, other)))
    send(path)
    [condition] = re.findall(r'`failed_when: (.*?)`.*counterfoil op resolve', send(path).json()['detail'])
    later = start_gate(config=settings(upstream, {'a': {**ACTIONS['unique'], 'failed_when': parsed(condition)}}))
    assert [later.post(path, json={'invoice': 'INV-8'}).state for _ in range(2)] == ['failed', 'unknown']


# Jobs

def start_job(upstream: Upstream, send: Send, path: str, number: int) -> str:
    upstream.always(poll := f'/runs/{number}', said({'status': 'running'}, works=False))
    upstream.plan(path, said({'id': number, 'status': 'running'}, 202), said({'id': 0, 'status': 'done'}, 201))
    assert send(path).state == 'running'
    return poll


@pytest.mark.parametrize('route, change, status, count', [
    ('job', {}, 201, 2), ('job', {'card': 'other'}, 201, 2), ('keyed_job', {}, 409, 1)])
def test_retry_never_gets_a_dead_job(upstream: Upstream, send: Send, number: int, route: str, change: dict[str, str],
                                     status: int, count: int) -> None:
    poll = start_job(upstream, send, path := f'/{route}/{number}', number)
    assert upstream.seen(poll) == []
    retry = send(path)
    assert (retry.status, retry.state, len(upstream.seen(poll))) == (202, 'running', 1)
    upstream.always(poll, said({'status': 'failed'}, works=False))
    assert (send(path, json={'invoice': 'INV-7', **change}).status, len(upstream.seen(path))) == (status, count)


def test_retry_gets_the_end_of_a_job(upstream: Upstream, send: Send, number: int) -> None:
    poll = start_job(upstream, send, path := f'/job/{number}', number)
    upstream.always(poll, said({'status': 'done'}, works=False))
    assert [send(path).state for _ in range(2)] == ['completed'] * 2
    assert (len(upstream.seen(poll)), len(upstream.seen(path))) == (1, 1)


@pytest.mark.parametrize('hangs', [False, True])
def test_failed_poll_leaves_the_job_running(upstream: Upstream, send: Send, number: int, hangs: bool) -> None:
    poll, hold = start_job(upstream, send, path := f'/slow_job/{number}', number), Hold()
    upstream.always(poll, held(hold) if hangs else answer(500))
    retry = send(path)
    hold.release()
    assert (retry.status, retry.state, len(upstream.seen(path))) == (202, 'running', 1)


def test_retry_joins_a_routine_poll(gate: Gate, upstream: Upstream, send: Send, number: int, token: str) -> None:
    # The end of that poll must wake it, long before job.timeout.
    upstream.plan(f'/runs/{number}', held(hold := Hold(), said({'status': 'running'}, works=False)))
    start_job(upstream, send, path := f'/quick_job/{number}', number)
    hold.wait_entered()
    with gate.connect() as connection:
        connection.send_request('POST', path, [('Idempotency-Key', token), *MEDIA], b'{"invoice": "INV-7"}')
        gate.wait_gauge('waiters', 1)
        hold.release()
        assert connection.read_response(timeout=8).state == 'running'
    upstream.always(f'/runs/{number}', said({'status': 'done'}, works=False))


# Profiles

def order(status: str, *captures: str) -> dict[str, object]:
    return {'id': 'O1', 'status': status,
            'purchase_units': [{'payments': {'captures': [{'status': each}]}} for each in captures]}


def mutation(name: str) -> dict[str, object]:
    return {'query': f'mutation($input: I!) {{ made: {name}(input: $input) {{ success }} }}',
            'variables': {'input': {'title': 'x', 'repositoryId': 'R1'}}}


@pytest.mark.parametrize('profile, action, path, request_body, response, state', [
    ('paypal', 'orders.capture', '/v2/checkout/orders/O1/capture', {},
     order('PARTIALLY_COMPLETED', 'DECLINED', 'COMPLETED'), 'unknown'),
    ('paypal', 'orders.capture', '/v2/checkout/orders/O1/capture', {}, order('COMPLETED', 'DECLINED'), 'failed'),
    ('linear', 'issues.create', '/graphql', mutation('issueCreate'), {'data': {'made': {'success': False}}}, 'failed'),
    ('linear', 'comments.create', '/graphql', mutation('commentCreate'), {'data': {'made': {'success': False}}},
     'failed'),
    ('github', 'issues.create_graphql', '/graphql', mutation('createIssue'),
     {'errors': [{'message': 'Something went wrong while executing your query.', 'locations': [{}]}]}, 'unknown'),
    ('slack', 'chat.postMessage', '/api/chat.postMessage', {'channel': 'C1'},
     {'ok': False, 'error': 'not_in_channel'}, 'failed'),
], ids=lambda value: value if isinstance(value, str) else '')
def test_profile(start_gate: Callable[..., Gate], upstream: Upstream, profile: str, action: str, path: str,
                 request_body: dict[str, object], response: dict[str, object], state: str) -> None:
    gate = start_gate(config=settings(upstream, {action: {'unique': {'per': 'content'}}}, profile=profile))
    upstream.always(path, said(response))
    first, retry = (gate.post(path, json=request_body, headers={'Prefer': 'wait=0'}) for _ in range(2))
    assert (first.json(), first.state) == (response, state)
    assert (retry.operation == first.operation) == (state == 'unknown')
