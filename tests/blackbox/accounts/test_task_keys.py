"""API keys that are bound to one task: what they can name and read, and when they are deleted."""
import json

import pytest

from harness import mcp
from harness.fleet import Agent, Proxy, proxy_config
from harness.gate import command, config
from harness.mcp_http import Site
from harness.people import Person
from harness.upstream import answer, drop
from harness.waiting import eventually

pytestmark = pytest.mark.idempotency_keys

FIELDS = {'name': {'type': 'string', 'required': True}}
ACTIONS = {
    'unique.create': {'route': 'POST /unique', 'fields': FIELDS, 'unique': {'by': ['name'], 'scope': 'account'}},
    'locked.create': {'route': 'POST /locked', 'fields': FIELDS, 'lock': {'on': ['name']}},
    'approved.create': {'route': 'POST /approved', 'fields': FIELDS, 'summary': 'Deploy',
                        'approval': {'when': 'always'}},
}
BODY = {'name': 'web'}
OPERATIONS = '/.counterfoil/operations'
SECRET = answer(body=b'{"id": "private-result"}')


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return config(upstream, accounts={'from': 'key'}, actions=ACTIONS)


@pytest.fixture
def keys(gate, number):
    return keys_of(gate, f'acme-{number}')


def keys_of(gate, account='acme'):
    """Authorization values for the tasks `one` and `two`, and for the whole account."""
    return ['Bearer ' + gate.key(account, 'bot', task=task)['key'] for task in ('one', 'two', None)]


def key_ids(gate):
    return {key['id'] for key in gate.operator('/api/keys').json()['keys']}


def removals(gate):
    entries = gate.operator('/api/audit?event=key_removed').json()['entries']
    return sorted((entry['task'], entry['reason']) for entry in entries)


def listed(gate, key, query=''):
    return [operation['id'] for operation in gate.get(OPERATIONS + query, account=key).json()['operations']]


def assert_withheld(response, first, status=403):
    shown = f'{response.headers} {response.body}'
    reason = 'outside the task that this API key' if response.slug == 'other-caller' else 'outside this API key'
    assert response.status == status and reason in shown, response
    assert first.operation not in shown and 'private-result' not in shown


def test_create_and_list(gate):
    # Only an agent's key takes a task, and an empty one does not yield an unbound key.
    create = 'key', 'create', '--data', gate.data, '--account', 'acme', '--task'
    assert command(*create, 'shop/49').returncode == 0
    assert 'shop/49' in command('key', 'list', '--data', gate.data).stdout
    for wrong in ([''], ['a\nb'], ['x' * 256], ['one', '--role', 'operator']):
        refused = command(*create, *wrong)
        assert refused.returncode and not refused.stdout and 'task' in refused.stderr


def test_naming_another_task(gate, upstream, path, token, keys):
    # Neither a label nor a job's headers can name another task.
    for headers, status in (([('Counterfoil-Task', 'two')], 403),
                            ([('Counterfoil-Task', 'two'), ('Counterfoil-Attempt', '1')], 403),
                            ([('Counterfoil-Task', 'one'), ('Counterfoil-Task', 'two')], 400)):
        assert gate.post(path, token, account=keys[0], headers=headers).status == status
        assert gate.get(path, account=keys[0], headers=headers).status == status
    assert upstream.seen(path) == []
    assert gate.post(path, token, account=keys[0], headers={'Counterfoil-Task': 'one'}).outcome == 'created'


def test_status_api(gate, token, keys):
    # An operation stays with the task that started it, even after a request with another label.
    one, two, whole = keys
    first = gate.post('/approved', token, account=one, json=BODY)
    gate.post('/approved', token, account=whole, json=BODY, headers={'Counterfoil-Task': 'two'})
    eventually(lambda: listed(gate, whole, '?task=two'))
    target = f'{OPERATIONS}/{first.operation}'
    assert listed(gate, one) == listed(gate, one, f'?token={token}') == [first.operation]
    assert '"two"' not in json.dumps(gate.operation(first.operation, account=one))
    assert listed(gate, two) == []
    assert gate.get(OPERATIONS + '?task=one', account=two).status == 403
    assert_withheld(gate.get(f'{OPERATIONS}?token={token}', account=two), first)
    assert gate.get(target, account=two).status == gate.get(target + '/response', account=two).status == 404
    assert gate.post(target + '/cancel', account=two).status == 404
    assert gate.admin('/api/operations', headers=[('Authorization', two)]).status == 403
    assert gate.post(target + '/cancel', account=one).json()['state'] == 'cancelled'
    retry = {'json': BODY, 'headers': {'Counterfoil-Retry-Of': first.operation}}
    assert gate.post('/approved', token + '-2', account=two, **retry).slug == 'retry-refused'
    assert gate.post('/approved', token + '-2', account=one, **retry).status == 202


def test_idempotency_key(gate, upstream, path, token, keys):
    # Another task gets no replay, not even a cached one, nor one of a write without a task.
    one, two, whole = keys
    upstream.always(path, SECRET)
    first = gate.post(path, token, account=one)
    for _ in range(4):
        assert gate.post(path, token, account=whole).outcome == 'replayed'
        assert gate.post(path, token, account=one).outcome == 'replayed'
        assert_withheld(gate.post(path, token, account=two), first)
    assert_withheld(gate.post(path, token, account=two, json=BODY), first)
    unlabelled = gate.post(path, token + '-2', account=whole)
    assert_withheld(gate.post(path, token + '-2', account=two), unlabelled)
    assert upstream.effects(path) == 2


def test_business_key(gate, upstream, token, keys):
    # A business key holds across tasks, but its result stays in its task.
    taken = 403
    mark = upstream.mark()
    upstream.plan('/unique', SECRET)
    first = gate.post('/unique', token, account=keys[0], json=BODY)
    assert_withheld(gate.post('/unique', token + '-2', account=keys[1], json=BODY), first, taken)
    job = {'Counterfoil-Task': 'two', 'Counterfoil-Attempt': '1'}
    assert_withheld(gate.post('/unique', account=keys[1], json=BODY, headers=job), first, taken)
    assert gate.post('/unique', token + '-3', account=keys[0], json=BODY).outcome == 'reused'
    assert upstream.effects('/unique', since=mark) == 1


def test_unsent_write(gate, upstream, token, keys):
    # Another task cannot send an unsent write, which does not keep its business key either.
    mark = upstream.mark()
    upstream.plan('/unique', answer(429, works=False))
    gate.post('/unique', token, account=keys[0], json=BODY)
    assert gate.post('/unique', token + '-2', account=keys[1], json=BODY).outcome == 'created'
    assert gate.post('/unique', token, account=keys[0], json=BODY).status >= 400
    assert upstream.effects('/unique', since=mark) == 1


def test_lock(gate, upstream, token, keys):
    # A lock holds across tasks, and the refusal does not name its holder.
    upstream.plan('/locked', drop())
    first = gate.post('/locked', token, account=keys[0], json=BODY)
    second = gate.post('/locked', token + '-2', account=keys[1], json=BODY)
    assert second.slug == 'lock-held' and first.operation.encode() not in second.body


def test_recorded_write(start_gate, upstream, path):
    # A write that is only recorded also belongs to the key's task.
    gate = start_gate(upstream, config(upstream, accounts={'from': 'key'}, actions=ACTIONS, undeclared='record'))
    one, two, _ = keys_of(gate)
    assert gate.post(path, account=one).status == 201
    eventually(lambda: listed(gate, one))
    assert listed(gate, two) == []


def test_purge(start_gate, upstream, config_of_file, clock, token):
    # Only tasks' dead keys are deleted. Their approved write is sent, and the task's next key gets the result.
    gate = start_gate(upstream, config_of_file, env=clock.env)
    mark = upstream.mark()
    with clock.paused():
        unbound, expiring = (gate.key('acme', 'bot', task=task, expires_in='3s') for task in (None, 'one'))
    revoked, following, other = (gate.key('acme', 'bot', task=task) for task in ('one', 'one', 'two'))
    first = gate.post('/approved', token, account='Bearer ' + revoked['key'], json=BODY)
    gate.revoke(revoked['id'])
    clock.advance(3)
    kept = {key['id'] for key in (unbound, following, other)}
    eventually(lambda: key_ids(gate) == kept)
    gate.kill9()
    gate.restart()
    assert key_ids(gate) == kept
    assert gate.get(OPERATIONS, account='Bearer ' + expiring['key']).status == 401
    assert Person(gate).approve(first.operation).status == 200
    gate.wait_state(first.operation, 'completed', account='Bearer ' + following['key'])
    assert gate.post('/approved', token, account='Bearer ' + following['key'], json=BODY).outcome == 'replayed'
    assert_withheld(gate.post('/approved', token, account='Bearer ' + other['key'], json=BODY), first)
    assert upstream.effects('/approved', since=mark) == 1
    eventually(lambda: removals(gate) == [('one', 'expired'), ('one', 'revoked')])


def test_proxy_listener(start_gate, upstream):
    # Each sandbox has its own key. A task's next sandbox gets its results, and another task's does not.
    settings = proxy_config(upstream)
    settings['actions'] = {**settings['actions'], 'pay': {'route': 'POST /pay', 'unique': {'per': 'task'}}}
    proxy = Proxy(start_gate(upstream, settings), settings)
    mark = upstream.mark()
    first, restarted, other = (Agent(proxy, proxy.gate.key('acme', 'bot', task=task)) for task in ('one', 'one', 'two'))
    payment, bill = first.send('/pay'), first.send('/bill')
    assert (restarted.send('/pay'), restarted.send('/bill')) == (payment, bill)
    assert other.send('/pay', {'Counterfoil-Task': 'one', 'Counterfoil-Attempt': '1'}) == 'forbidden'
    assert other.send('/pay') != payment and other.last.status == 201
    assert other.send('/bill') == 'other-caller'
    assert bill.encode() not in other.last.body
    assert_withheld(other.last, first.last, 403)
    assert (upstream.effects('/pay', since=mark), upstream.effects('/bill', since=mark)) == (2, 1)


@pytest.fixture
def site(tmp_path):
    actions = {server: {'tool': f'{server}/write', 'unique': {'by': ['ref']}} for server in ('child', 'local')}
    site = Site(tmp_path)
    yield site.start(version=2, accounts={'from': 'key'}, actions=actions,
                     mcp_servers={'child': {'command': site.command}, 'local': {}})
    site.stop()


def test_mcp_endpoint(site):
    # Tool calls and the status tool keep to the key's task, also in a shared session.
    one, two = (site.gate.key('acme', 'bot', task=task)['key'] for task in ('one', 'two'))
    first = mcp.operation(site.client(key=one).call(ref='a'))['id']
    client = site.client(key=two)
    assert mcp.operation(client.call(meta={'io.counterfoil/task': 'one'}, ref='b'))['problem'] == 'forbidden'
    repeated = client.call(ref='a')
    assert mcp.outcome(repeated) == 'other-caller' and first not in json.dumps(repeated)
    assert site.client('', key=two).call('counterfoil_status', operation=first)['isError']
    assert not site.client('', key=one).call('counterfoil_status', operation=first).get('isError')
    assert site.effects() == 1


def test_local_commands(site):
    # A run does not start for another task, and a local server's calls belong to the key's.
    key = site.gate.key('acme', 'bot', task='one')['key']
    site.env['COUNTERFOIL_KEY'] = key
    refused = command('run', '--data', site.data, '--task', 'two', '--', 'echo', 'started', env=site.env)
    assert refused.returncode and 'only for another task' in refused.stderr and not refused.stdout, refused
    call = site.connect('--data', site.data, '--name', 'local').call(ref='a')
    operation = mcp.operation(call)['id']
    assert [(each['id'], each['task']) for each in site.operations()] == [(operation, 'one')]
    # An HTTP client lacks the local server's identity.
    assert site.gate.get(OPERATIONS, account='Bearer ' + key).json()['withheld'] == 1
    own = command('run', '--data', site.data, '--task', 'one', '--', 'echo', 'started', env=site.env)
    assert own.stdout == 'started\n'
