"""Who sees a request's body and fields, and what views say about them."""
import collections.abc
import json
import pathlib
import urllib.parse

import pytest

from harness.client import Connection
from harness.gate import Gate, command
from harness.mcp_http import MODERN, HttpClient
from harness.people import Person, cli, on_terminal
from harness.run import Shell, read_summary
from harness.upstream import Upstream, answer, drop
from harness.waiting import eventually

PLANTED = 'planted'
HIDDEN = 'command', 'fields', 'amounts', 'sent', 'changed', 'sent_changed'
ALWAYS = {'when': 'always'}
TEXT = {'type': 'string'}
FIELDS = {'invoice': TEXT, 'note': TEXT, 'amount': {'type': 'money', 'currency': 'EUR', 'unit': 'minor'}}
ACTIONS = {
    'raw': {'route': 'POST /raw', 'approval': ALWAYS},
    'keyed': {'route': 'POST /keyed', 'unique': {'by': ['invoice']}, 'approval': ALWAYS},
    'pay': {'route': 'POST /pay', 'unique': {'by': ['invoice']}, 'fields': FIELDS, 'headers': ['X-Region'],
            'summary': 'Pay {invoice} for {note}', 'approval': ALWAYS},
    'refund': {'route': 'POST /refund', 'unique': {'by': ['invoice']}, 'fields': FIELDS},
    'note': {'route': 'POST /note', 'unique': {'per': 'content'},
             'fields': {'pin': {**TEXT, 'secret': True}, 'password': TEXT, 'title': TEXT, 'text': TEXT}},
    'plain': {'route': 'POST /plain', 'unique': {'per': 'content'}},
}


@pytest.fixture
def upstream() -> collections.abc.Iterator[Upstream]:
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture
def gate(start_gate: collections.abc.Callable[..., Gate], upstream: Upstream) -> Gate:
    return start_gate(config={'version': 2, 'undeclared': 'deny', 'accounts': {'from': 'key'},
                              'audit': {'checkpoint_interval': '100ms'},
                              'upstreams': {'default': {'url': upstream.url, 'pause': False}}, 'actions': ACTIONS})


class Agent:
    def __init__(self, gate: Gate) -> None:
        self.gate, self.key, self.count = gate, gate.key('shop', 'bot')['key'], 0

    def send(self, target: str, region: str = 'eu', **fields: object) -> str:
        self.count += 1
        return self.gate.post(target, f'key-{self.count}', account='Bearer ' + self.key, json=fields,
                              headers=[('Prefer', 'wait=0'), ('X-Region', region)]).operation

    def approved(self, target: str, state: str = 'completed', **fields: object) -> str:
        operation = self.send(target, **fields)
        assert Person(self.gate).approve(operation).status == 200
        self.gate.wait_state(operation, state, account='Bearer ' + self.key)
        return operation


def members(value: object, path: str = '') -> set[str]:
    """The paths of all members, except for those inside a request's own values."""
    if isinstance(value, list):
        return {name for item in value for name in members(item, path)}
    if not isinstance(value, dict) or path.rpartition('/')[2] in HIDDEN:
        return set()
    return {name for key, item in value.items() for name in {f'{path}/{key}', *members(item, f'{path}/{key}')}}


def test_no_route_gives_an_auditor_a_planted_body(gate: Gate, upstream: Upstream) -> None:
    # Every row of the gateway's own table is asked, for each kind of write and with each role.
    agent = Agent(gate)
    upstream.plan('/refund', drop())
    operations = [
        agent.approved('/raw', note=f'{PLANTED} 1'),
        agent.send(f'/raw?note={PLANTED}', note=f'{PLANTED} 2'),
        agent.approved('/pay', invoice=f'{PLANTED}-3', note=PLANTED, amount=987654301),
        agent.send('/pay', PLANTED, invoice=f'{PLANTED}-4', note=f'{PLANTED} 4', amount=987654302),
        agent.send('/refund', invoice=f'{PLANTED}-5', note=PLANTED),
        agent.send('/note', title=PLANTED)]
    agent.send('/pay', invoice=f'{PLANTED}-4', note=f'{PLANTED}, but refused')
    eventually(lambda: gate.operator(f'/api/audit?operation={operations[-1]}').json()['entries'])
    keys = {role: gate.key(None, role, role, all_accounts=True)['key'] for role in ('auditor', 'approver', 'operator')}
    keys['agent'] = agent.key
    requests = []
    for row in gate.operator('/api/endpoints').json()['endpoints']:
        paths = {row['path'].replace('{operation}', each).replace('{', '').replace('}', '') for each in operations}
        requests += [(row['method'], row['path'], path) for path in sorted(paths)]
    requests += [('GET', '/api/audit', f'/api/audit?evidence=true&operation={each}') for each in operations]
    requests += [('GET', '/api/operations', '/api/operations?search=' + urllib.parse.quote(f'{PLANTED}-3'))]
    shown: dict[str, set[str]] = {role: set() for role in keys}
    for method, route, target in requests:
        answers = {}
        for role, key in keys.items():
            headers = [('Authorization', 'Bearer ' + key)]
            if route == '/api/events':  # it does not end, and says only that something has changed
                with Connection(gate.admin_port) as connection:
                    connection.send_request(method, target, headers)
                    assert connection.read_head()[0] == (403 if role == 'agent' else 200)
                continue
            answers[role] = gate.admin(target, method, headers, None if method == 'GET' else b'{}')
            if any(text in answers[role].body for text in (PLANTED.encode(), b'98765430', b'9876543.0')):
                shown[role].add(route)
        if route.startswith(('/api/operations', '/api/approvals')) and answers['approver'].status == 200:
            assert members(answers['auditor'].json()) >= members(answers['approver'].json()), target
    assert shown['auditor'] == shown['agent'] == set()
    assert shown['approver'] == {'/api/operations', '/api/operations/{operation}',
                                 '/api/approvals', '/api/approvals/{operation}'}
    assert shown['operator'] >= shown['approver'] | {'/api/audit'}
    seen = Person(gate, keys['auditor']).see(operations[1])
    assert (seen['body_preview'], seen['command'], seen['destination']['url']) == (None, None, upstream.url + '/raw')


def test_changes_are_shown_only_if_compared_and_for_the_same_write(gate: Gate) -> None:
    agent = Agent(gate)

    def page(operation: str) -> str:
        return on_terminal(gate, 'approve', operation, say='no\n')[1]

    for path in '/raw', '/keyed':
        agent.approved(path, invoice='1', amount=49)
        larger = agent.send(path, invoice='2', amount=49000)
        assert Person(gate).see(larger)['changed'] is None and '49000' in page(larger) and 'Changes' not in page(larger)
    first = agent.approved('/pay', invoice='1', note='May')
    assert 'Changes' not in page(agent.send('/pay', invoice='2', note='June'))
    assert cli(gate, 'op', 'repeat', first, '--free-key', '--why', 'refunded').returncode == 0
    assert '"June"; it was "May"' in page(agent.send('/pay', invoice='1', note='June'))


def test_declined_write_is_not_called_created(gate: Gate, upstream: Upstream) -> None:
    upstream.plan('/raw', answer(402))
    operation = Agent(gate).approved('/raw', 'failed', amount=49)
    for verb in 'show', 'explain':
        shown = cli(gate, 'op', verb, operation).stdout
        assert 'dispatcher: failed' in shown and ': created' not in shown


def test_lists_name_a_write_without_an_id_by_its_arguments(gate: Gate, tmp_path: pathlib.Path) -> None:
    agent = Agent(gate)
    HttpClient(gate, '', MODERN, agent.key).call('note', pin='pin-4711', password='hunter2',
                                                 title='Buy milk', text='token=opensesame')
    erased = agent.send('/note', title='Call Ann')
    agent.send('/plain', title='Not stored')
    assert cli(gate, 'op', 'erase', erased, '--why', 'asked').returncode == 0
    for shown in cli(gate, 'op', 'list').stdout, on_terminal(gate, 'op', 'list')[1]:
        assert 'title=Buy milk' in shown and '(erased)' in shown and 'content:' in shown
        assert not any(text in shown for text in ('pin-4711', 'hunter2', 'opensesame', 'Call Ann', 'Not stored'))
    auditor = gate.key('shop', 'eve', 'auditor')['key']
    shown = command('op', 'list', '--data', gate.data, env={'COUNTERFOIL_KEY': auditor}).stdout
    assert 'content:' in shown and 'milk' not in shown


@pytest.fixture
def shell(tmp_path: pathlib.Path) -> collections.abc.Iterator[Shell]:
    made = Shell(tmp_path)
    yield made
    made.stop()


def pay(upstream: Upstream, *invoices: int) -> tuple[str, ...]:
    return 'sh', '-c', '; '.join(f'curl -sd invoice={invoice} {upstream.url}/pay' for invoice in invoices)


def test_run_counts_refused_writes_like_its_report(shell: Shell, upstream: Upstream) -> None:
    action = {'route': 'POST /pay', 'unique': {'by': ['invoice']}, 'caps': [{'writes': 1, 'per': 'day'}]}
    file = shell.home / 'file.yaml'
    file.write_text(json.dumps({'version': 2, 'data': str(shell.home / 'data'),
                                'upstreams': {'default': {'url': upstream.url}}, 'actions': {'pay': action}}))
    summary, _ = read_summary(shell.under(('--config', file), pay(upstream, 1, 1, 2, 3)).stderr)
    assert ': 4 writes, 1 replayed' in summary
    [run] = eventually(lambda: [each for each in shell.ask('op', 'runs', '--data', shell.home / 'data')['runs']
                                if each['ended']])
    assert (run['counts']['writes'], run['counts']['unlisted']) == (4, 3 - upstream.effects('/pay'))
