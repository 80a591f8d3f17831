"""`edits` lets a client's retry run after a lost response. `creates` and `unless` forbid that."""
import gzip

import pytest

from harness.rules import ruled
from harness.upstream import drop
from harness.waiting import eventually

LISTS = {
    'client_mode': 'transparent', 'without_token': 'generate', 'graphql': ['/graphql'], 'base_paths': ['/t/{tenant}'],
    'edits': ['PATCH /issues/{id}', 'POST /issues/{id}/close', 'PUT /tickets/{id} unless comment', 'PATCH /locked/{id}',
              'mutation close', 'mutation update unless comment'],
    'creates': ['PUT /notes/{id}/new', 'PUT /tickets/bulk{id}'],
}
ACTIONS = {'locked.edit': {'route': 'PATCH /locked/{id}', 'approval': {'when': 'always'}}}
JSON, FORM = {'Content-Type': 'application/json'}, {'Content-Type': 'application/x-www-form-urlencoded'}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled({'url': upstream.url, **LISTS}, ACTIONS)


def mutation(fields, **variables):
    return {'json': {'query': f'mutation($input: Input) {{ {fields} }}', 'variables': variables}}


@pytest.mark.parametrize('has_key', [False, True])
@pytest.mark.parametrize('route, options, attempts', [
    ('PATCH /issues/ID', {'json': {'state': 'closed'}}, 2),
    ('PATCH /t/a/issues/ID', {'json': {'state': 'closed'}}, 2),
    ('POST /issues/ID/close', {}, 2),
    ('PUT /tickets/ID', {'json': {'ticket': {'subject': 'comment', 'comment': None}}}, 2),
    ('POST /graphql', mutation('x: close(id: 1) { id } update(input: $input) { id }', input={'title': 'x'}), 2),
    ('PATCH /issues/ID/other', {'json': {}}, 1),
    ('POST /issues/ID/close', {'headers': {'X-HTTP-Method-Override': 'PATCH'}}, 1),
    ('POST /issues/ID/close', {'headers': FORM, 'body': b'_method=PATCH'}, 1),
    ('PUT /notes/ID/new', {'json': {}}, 1),
    ('PUT /t/a/Notes/ID/new.json', {'json': {}}, 1),
    ('PUT /tickets/bulkID', {'json': {}}, 1),
    ('PUT /tickets/ID', {'json': {'tickets': [{'comment': {'body': 'x'}}]}}, 1),
    ('PUT /tickets/ID/', {'json': {'comment': 'x'}}, 1),
    ('PUT /tickets/ID?comment=x', {}, 1),
    ('PUT /tickets/ID', {'headers': FORM, 'body': b'ticket%5B%63omment%5D=x'}, 1),
    ('PUT /tickets/ID', {'headers': {**JSON, 'Content-Encoding': 'gzip'}, 'body': gzip.compress(b'{"comment": 1}')}, 1),
    ('PUT /tickets/ID', {'headers': {'Content-Type': 'text/xml'}, 'body': b'<comment/>'}, 1),
    ('POST /graphql', mutation('close(id: 1) { id } create { id }'), 1),
    ('POST /graphql', mutation('update(input: $input) { id }', input={'comment': 'x'}), 1),
    ('POST /graphql', mutation('update(input: {comment: "x"}) { id }'), 1),
])
def test_only_a_plain_edit_runs_again(gate, upstream, token, number, has_key, route, options, attempts):
    method, target = route.replace('ID', str(number)).split()
    mark = upstream.mark()
    upstream.plan(target.split('?')[0], drop())
    statuses = [gate.request(method, target, token=token if has_key else None, account=f'Bearer {number}',
                             **options).status for _ in range(2)]
    assert (statuses, upstream.effects(since=mark)) == ([504, 201 if attempts == 2 else 409], attempts)


def test_the_gateway_never_resends_an_edit_and_replays_its_result(gate, upstream, token, number):
    path = f'/issues/{number}'
    upstream.plan(path, drop())
    lost = gate.request('PATCH', path, token=token, json={})
    eventually(lambda: gate.operation(lost.operation).get('due') is None)
    assert upstream.effects(path) == 1
    retries = [gate.request('PATCH', path, token=token, json={}) for _ in range(2)]
    assert retries[0].json() == retries[1].json() and retries[0].state == 'completed' and upstream.effects(path) == 2


@pytest.mark.parametrize('path, status', [('/locked/1', 409), ('/t/a/locked/1', 409), ('/T/a//locked/1', 400)])
def test_a_rule_on_the_route_still_applies(gate, upstream, token, path, status):
    response = gate.request('PATCH', path, token=token, json={}, headers={'Prefer': 'wait=0'})
    assert (response.status, upstream.effects(path)) == (status, 0)
