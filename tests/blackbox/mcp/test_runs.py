"""Each MCP connection is an agent run that operators can filter by."""
import json
import signal

import pytest

from harness.fault import Machine, needs_machine
from harness.gate import command, config
from harness.mcp import operation
from harness.waiting import eventually

CLIENT = 'io.modelcontextprotocol/clientInfo'


def ask(host, *arguments):
    ran = host.run(*arguments, '--json')
    assert ran.returncode == 0, ran.stderr
    return json.loads(ran.stdout)


def runs(host):
    return {run['client']: run for run in ask(host, 'op', 'runs')['runs']}


def test_operator_sees_which_run_sent_each_request(host):
    first, second = (host.wrap() for _ in range(2))
    first.request('initialize', protocolVersion='2025-11-25', clientInfo={'name': 'planner', 'version': '1.2'})
    shared, own = (operation(first.call(n=n))['id'] for n in (1, 2))
    second.call(meta={CLIENT: {'name': 'worker'}}, n=1)
    first.close()
    eventually(lambda: runs(host)['planner']['ended'])
    eventually(lambda: len(ask(host, 'op', 'show', shared)['attempts']) == 2)
    planner, worker = (runs(host)[name] for name in ('planner', 'worker'))
    assert (planner['client_version'], planner['server'], worker['state']) == ('1.2', 'mail', 'open')
    for run, ids in ((planner, [own, shared]), (worker, [shared])):
        assert [each['id'] for each in ask(host, 'op', 'list', '--run', run['id'])['operations']] == ids
    attempts = ask(host, 'op', 'show', shared)['attempts']
    assert {each['client']: each['run'] for each in attempts} == {'planner': planner['id'], 'worker': worker['id']}
    host.stop_gateway(signal.SIGKILL)
    assert 'interrupted' in host.run('op', 'runs').stdout and runs(host)['planner'] == planner
    host.stop_gateway()
    audit = host.run('audit', 'show', '--run', planner['id'], '--json').stdout
    assert all(word in audit for word in ('run_started', 'run_ended', own)) and worker['id'] not in audit


def test_runs_are_paged_and_limited_to_the_account(host, gate):
    for account in ('acme', 'other', 'acme'):
        host.env['COUNTERFOIL_KEY'] = gate.key(account, 'bot')['key']
        host.attach('--data', gate.data).request('ping')
    eventually(lambda: len(gate.operator('/api/runs').json()['runs']) == 3)
    headers = [('Authorization', 'Bearer ' + gate.key('acme', 'ann', role='operator')['key'])]
    first = gate.admin('/api/runs?limit=1', headers=headers).json()
    rest = gate.admin('/api/runs?cursor=' + first['next'], headers=headers).json()
    assert [run['account'] for run in first['runs'] + rest['runs']] == ['acme', 'acme'] and rest['next'] is None
    assert gate.operator('/api/runs?cursor=x').status == 400


def listed_clients(gate):
    found, query = [], ''
    while query is not None:
        page = gate.operator('/api/runs' + query).json()
        found += [run['client'] for run in page['runs']]
        query = page['next'] and '?cursor=' + page['next']
    return found


def start_runs(gate, names):
    headers = {'Accept': 'application/json, text/event-stream', 'MCP-Protocol-Version': '2026-07-28',
               'Mcp-Method': 'server/discover'}
    meta = {'io.modelcontextprotocol/protocolVersion': '2026-07-28', 'io.modelcontextprotocol/clientCapabilities': {}}
    with gate.connect() as connection:
        for name in names:
            message = {'jsonrpc': '2.0', 'id': 1, 'method': 'server/discover',
                       'params': {'_meta': {**meta, CLIENT: {'name': str(name)}}}}
            assert gate.post('/.counterfoil/mcp', headers=headers, json=message, connection=connection).status == 200


@pytest.mark.slow
def test_old_runs_are_dropped(start_gate, upstream):
    gate = start_gate(upstream)
    for first in range(0, 2150, 215):
        start_runs(gate, range(first, first + 215))
        gate.operator('/api/runs')  # waits for the store
    start_runs(gate, [2149])
    eventually(lambda: '2149' in (found := listed_clients(gate)) and '0' not in found)
    assert listed_clients(gate).count('2149') == 1


@pytest.mark.slow
@needs_machine
def test_runs_that_outpace_the_store_are_only_audited(start_gate, upstream, tmp_path):
    data = tmp_path / 'data'
    machine = Machine(tmp_path, data)
    gate = start_gate(config=config(upstream), data=data, env=machine.env)
    machine.sync_ms = 5000
    start_runs(gate, range(1500))
    machine.sync_ms = 0
    assert 500 <= len(listed_clients(gate)) < 1500
    gate.stop()
    assert command('audit', 'export', data, tmp_path / 'audit.jsonl').returncode == 0
    audit = (tmp_path / 'audit.jsonl').read_text()
    assert (audit.count('"run_started"'), audit.count('"run_ended"')) == (1500, 1500)
