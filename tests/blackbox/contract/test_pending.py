"""Every pending write of version 2 ends by itself, or is listed with a command that ends it."""
import json
import re
import shlex
import time

import pytest

from harness.changes import reload
from harness.client import Connection
from harness.gate import command
from harness.postgres import write_key
from harness.rules import MEDIA, money, op, op_json, said
from harness.run import Shell
from harness.upstream import Hold, Upstream, answer, drop, held
from harness.waiting import eventually

JOB = {'job': {'state': '/status', 'completed': ['done'], 'failed': ['failed'], 'every': '100ms'}}
LOCK = {'lock': {'on': ['service']}, 'fields': {'service': {'type': 'string', 'required': True}},
        'unknown_fields': 'keep'}
PROBE = {'probe': {'get': '/found?release={release}', 'found': {'status': 200}, 'absent': {'status': 404},
                   'settle': '1ms', 'every': '100ms'}}
APPROVAL = {'approval': {'when': 'always'}}
OUTBOX = {'dispatch': 'outbox'}
DEPLOYED = {'id': 'd1', 'release': 'r1', 'service': 'web'}
FOUND = said(DEPLOYED | {'status': 'done'}, works=False)
WORKING = said(DEPLOYED | {'status': 'working'}, works=False)


@pytest.fixture
def api():
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture
def shell(tmp_path):
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


def file(api, name='default', settings=(), **rules):
    action = {'route': 'POST /deploy', 'upstream': name, 'unique': {'by': ['release']}, **rules}
    return {'version': 2, 'undeclared': 'deny', 'accounts': {'from': 'credential'}, 'tokens': {'max_wait': '1ms'},
            'outbox': {'first_pause': '100ms', 'max_pause': '200ms', 'attempts': 1000},
            'upstreams': {name: {'url': api.url, 'pause': False, **dict(settings)}},
            'actions': {'deploy': {key: value for key, value in action.items() if value}}}


def deploy(gate, release='r1', headers=(), **fields):
    return gate.post('/deploy', release, json={'release': release, 'service': 'web', **fields}, headers=headers)


def accepted(location='/jobs/7'):
    return answer(202, [*MEDIA, ('Location', location)], b'{"id": "d1"}')


def start_job(gate, api, poll=WORKING, location='/jobs/7', **fields):
    api.always('/jobs/7', poll)
    api.plan('/deploy', accepted(location))
    first = deploy(gate, **fields)
    assert (first.status, first.state) == (202, 'running')
    return first.operation


def shown(gate, id):
    return gate.operator(f'/api/operations/{id}').json()


def wait_state(gate, id, state):
    eventually(lambda: shown(gate, id)['state'] == state)


def listed(gate, query=''):
    return [write['id'] for write in gate.operator(f'/api/operations?needs_operator=true{query}').json()['operations']]


def printed(text, words):
    """The arguments of the one printed command that has these words."""
    [line] = [line for line in re.findall('^ +counterfoil (.*)', text, re.M) if words in line]
    return shlex.split(line)


def paste(text, words, *more):
    ran = command(*printed(text, words), *more)
    assert ran.returncode == 0, ran.stderr


def advice(gate, id):
    """Waits until only this write needs an operator. The list, op show and op explain give the same advice."""
    text = eventually(lambda: listed(gate) == [id] and op(gate, 'list', '--needs-operator').stderr.partition(id)[2])
    for verb in ('show', 'explain'):
        eventually(lambda: text in op(gate, verb, id).stdout)
    return text


def approve(gate, id):
    paste(op(gate, 'show', id).stdout, 'approve ', '--yes', '--fingerprint', shown(gate, id)['fingerprint'])


@pytest.mark.every_case
@pytest.mark.parametrize('poll, cause, verdict, retry', [
    (answer(401, works=False), 'status 401', ['--happened'], (202, 1)),
    (answer(404, works=False), 'status 404', ['--did-not'], (201, 2)),
    (said(DEPLOYED, works=False), 'no value at job.state', ['--did-not', '--no-retry'], (403, 1)),
], ids=['happened', 'did-not', 'no-retry'])
def test_job_that_cannot_be_polled_is_listed_and_resolved(start_gate, api, poll, cause, verdict, retry):
    gate = start_gate(config=file(api, **JOB, **LOCK))
    id = start_job(gate, api, poll)
    text = advice(gate, id)
    assert cause in text and id in gate.wait_log('operation-needs-operator')
    assert json.loads(command('status', '--json', '--data', gate.data).stdout)['stalled'] == 1
    assert deploy(gate, 'r2').status == 423
    paste(text, *verdict)
    assert (deploy(gate).status, api.effects()) == retry
    assert (deploy(gate, 'r2').status, listed(gate)) == (201, [])


def test_job_leaves_the_list_when_a_poll_works(start_gate, api):
    """A state that is not final may last. The operator can still end the job."""
    gate = start_gate(config=file(api, **JOB))
    id = start_job(gate, api, answer(503, works=False))
    eventually(lambda: listed(gate) == [id])
    api.always('/jobs/7', WORKING)
    eventually(lambda: not listed(gate))
    assert shown(gate, id)['reason'] is None and 'op resolve' in op(gate, 'cancel', id, '--why', 'stuck').stderr
    paste(op(gate, 'show', id).stdout, '--did-not')
    assert (deploy(gate).status, api.effects()) == (201, 2)


def test_queued_job_that_did_not_happen_is_sent_again(start_gate, api):
    gate = start_gate(config=file(api, **JOB, **LOCK, **OUTBOX))
    api.always('/jobs/7', answer(404, works=False))
    api.always('/jobs/8', FOUND)
    api.plan('/deploy', accepted(), accepted('/jobs/8'))
    id = deploy(gate).operation
    paste(advice(gate, id), '--did-not')
    wait_state(gate, id, 'completed')
    assert (deploy(gate).outcome, api.effects()) == ('replayed', 2)


def test_selections_of_unknown_writes_leave_out_stalled_ones(start_gate, api):
    gate = start_gate(config=file(api, **JOB))
    api.plan('/deploy', drop())
    unknown = deploy(gate, 'r0').operation
    job = start_job(gate, api, answer(401, works=False))
    assert deploy(gate, 'r2').status == 201
    eventually(lambda: listed(gate) == [job, unknown])
    for query, ids in {'': [job, unknown], '&state=unknown': [unknown], '&state=running': [job], '&state=queued': [],
                       '&business_key=r1': [job], '&business_key=r2': []}.items():
        assert listed(gate, query) == ids
        assert gate.operator(f'/api/operations/count?needs_operator=true{query}').json() == {'count': len(ids)}
    assert listed(gate, '&cursor=' + op_json(gate, 'list', '--needs-operator', '--limit', '1')['next']) == [unknown]
    assert printed(op(gate, 'list', '--needs-operator').stderr, unknown + ' --happened')
    assert gate.operator('/api/operations/resolve', 'POST', {
        'filter': {'needs_operator': 'true'}, 'happened': True, 'why': 'seen', 'confirm': True}).json()['resolved'] == 1
    assert listed(gate) == [job]


def test_request_in_flight_cannot_be_resolved(start_gate, api):
    gate, hold = start_gate(config=file(api, **JOB, **OUTBOX)), Hold()
    api.plan('/deploy', held(hold))
    id = deploy(gate).operation
    hold.wait_entered()
    assert op(gate, 'resolve', id, '--did-not', '--why', 'slow').returncode == 1 and 'remedies' not in shown(gate, id)
    hold.release()
    wait_state(gate, id, 'completed')


def test_verdict_on_an_unknown_attempt_spares_the_job_that_a_probe_found(start_gate, api):
    gate = start_gate(config=file(api, **JOB, **PROBE))
    api.always('/found', WORKING)
    api.plan('/deploy', drop())
    id = deploy(gate).operation
    wait_state(gate, id, 'running')
    assert op(gate, 'resolve', id, '--did-not', '--epoch', '1', '--why', 'not seen').returncode == 1
    assert (deploy(gate).status, api.effects()) == (202, 1)


def test_resolved_job_opens_the_budget_that_its_202_named(start_gate, api):
    settings = file(api, **JOB, fields=money(), unknown_fields='keep',
                    opens_budget={'id': 'response/id', 'amount': 'amount'})
    settings['actions']['refund'] = {'route': 'POST /refund', 'budget': {'of': 'of', 'amount': 'amount'},
                                     'fields': {**money(), 'of': {'type': 'string', 'required': True}}}
    gate, price = start_gate(config=settings), {'amount': 49, 'currency': 'USD'}
    paste(op(gate, 'show', start_job(gate, api, **price)).stdout, '--happened')
    assert [gate.post('/refund', key, json={'of': 'd1', **price}).status for key in 'ab'] == [201, 422]


def test_supplied_response_without_a_state_is_followed_or_refused(start_gate, api, tmp_path):
    gate, response = start_gate(config=file(api, **JOB)), tmp_path / 'response'
    api.plan('/deploy', drop())
    api.always('/jobs/7', said({'status': 'failed'}, works=False))
    id = deploy(gate).operation
    line = [response if word == 'FILE' else word for word in printed(advice(gate, id), '--happened')]
    response.write_text('{"id": "d1"}')
    assert 'cannot follow' in command(*line).stderr
    response.write_text('HTTP/1.1 202 Accepted\nLocation: /jobs/7\n\n')
    assert command(*line).returncode == 0
    wait_state(gate, id, 'failed')
    assert (deploy(gate).status, api.effects()) == (201, 2)


def test_freed_key_is_announced_to_send_a_retry(start_gate, api):
    gate = start_gate(config=file(api))
    assert 'and is sent' in op(gate, 'repeat', deploy(gate).operation, '--free-key').stdout
    assert (deploy(gate).status, api.effects()) == (201, 2)


@pytest.mark.parametrize('location', ['/jobs/7', '{}/jobs/7', 'https://elsewhere.invalid/7'])
def test_job_is_followed_at_its_new_address(start_gate, api, upstream, location):
    """Without a Location on the upstream, the probe follows it."""
    rules, path = (JOB, '/jobs/7') if 'jobs' in location else (JOB | PROBE, '/found')
    gate = start_gate(config=file(api, **rules))
    api.always('/found', WORKING)
    id = start_job(gate, api, location=location.format(api.url))
    upstream.always('/v2' + path, FOUND)
    assert not reload(gate, file(api, settings={'url': upstream.url + '/v2', 'moved_from': api.url}, **rules))
    wait_state(gate, id, 'completed')
    assert (deploy(gate).status, api.effects(), upstream.effects('/v2/deploy')) == (202, 1, 0)


@pytest.mark.every_case
@pytest.mark.parametrize('rules, first', [(PROBE, drop()), (JOB, accepted()), (APPROVAL, answer()),
                                          (OUTBOX, answer(429, works=False))],
                         ids=['unknown', 'job', 'approved', 'queued'])
def test_pending_write_follows_its_renamed_upstream(start_gate, api, rules, first):
    gate = start_gate(config=file(api, **rules))
    api.always('/deploy', first)
    for path in ('/found', '/jobs/7'):
        api.always(path, answer(500, works=False))
    id = deploy(gate).operation
    gate.stop()
    gate.write_config(file(api, 'shop', **rules))
    api.always('/deploy', answer())
    for path in ('/found', '/jobs/7'):
        api.always(path, FOUND)
    gate.start()
    if rules is APPROVAL:
        approve(gate, id)
    wait_state(gate, id, 'completed')
    assert (deploy(gate).outcome, api.effects()) == ('replayed', 1)


def test_unknown_write_of_a_run_follows_its_renamed_upstream(shell, api):
    api.plan('/deploy', drop())
    for name, found, status in (('default', answer(500, works=False), 504), ('shop', FOUND, 200)):
        run = shell.open(*shell.configure(**file(api, name, **PROBE)))
        api.always('/found', found)
        eventually(lambda: run.curl('--json', '{"release": "r1"}', api.url + '/deploy')[0] == status)
        run.end()
        shell.stop()
    assert api.effects() == 1


def test_renamed_upstream_keeps_its_list_of_accounts(start_gate, api):
    keyed = {'accounts': {'from': 'key'}}
    gate = start_gate(config=file(api, **APPROVAL) | keyed)
    id = deploy(gate, headers={'Counterfoil-Key': gate.key('web', 'bot')['key']}).operation
    assert not reload(gate, file(api, 'shop', {'accounts': ['billing']}, **APPROVAL) | keyed)
    approve(gate, id)
    wait_state(gate, id, 'failed')
    assert api.effects() == 0


@pytest.mark.every_case
@pytest.mark.parametrize('cause', ['its action is', 'declares its upstream', 'names another server'])
def test_queued_write_that_an_edit_strands_is_listed(start_gate, api, upstream, cause):
    settings = file(api, unique=None, **OUTBOX)
    gate = start_gate(config=settings)
    api.always('/deploy', answer(429, works=False))
    id = deploy(gate).operation
    swapped = file(api, 'shop', unique=None, **OUTBOX)
    swapped['upstreams']['default'] = {'url': upstream.url}
    assert not listed(gate) and not reload(gate, {
        'its action is': settings | {'actions': {'other': {'route': 'POST /other'}}},
        'declares its upstream': file(upstream, 'shop', unique=None, **OUTBOX),
        'names another server': swapped}[cause])
    text = advice(gate, id)
    assert cause in text or 'its upstream is no longer declared' in text  # the dispatcher may find it first
    paste(text, 'op cancel')
    assert (shown(gate, id)['state'], listed(gate), upstream.seen('/deploy')) == ('cancelled', [], [])


def test_writes_that_end_by_themselves_are_not_listed(start_gate, api):
    """One awaits approval, and one its lock. op show still has their commands."""
    gate = start_gate(config=file(api, **JOB, **APPROVAL, **LOCK | {'lock': {'on': ['service'], 'held': 'queue'}}))
    api.always('/jobs/7', WORKING)
    api.plan('/deploy', accepted())
    job, queued, unapproved = (deploy(gate, release).operation for release in ('r1', 'r2', 'r3'))
    approve(gate, job)
    api.wait_seen('/jobs/7', 4)
    approve(gate, queued)
    assert not listed(gate)
    for id, words in ((unapproved, 'deny '), (queued, 'op cancel'), (job, '--happened')):
        paste(op(gate, 'show', id).stdout, words)
    assert [shown(gate, id)['state'] for id in (job, queued, unapproved)] == ['completed', 'cancelled', 'cancelled']
    assert api.effects() == 1


def test_absent_write_that_nobody_retries_is_listed_after_its_retention(start_gate, api):
    gate = start_gate(config=file(api, unique=None, retention='1s', unknown_fields='keep', **PROBE,
                                  fields={'release': {'type': 'string', 'required': True}}))
    api.always('/found', answer(404, works=False))
    api.plan('/deploy', drop(works=False))
    id = deploy(gate).operation
    wait_state(gate, id, 'queued')
    paste(advice(gate, id), 'op cancel')
    assert (listed(gate), api.effects()) == ([], 0)


def test_approved_call_without_its_server_is_listed(shell):
    options = shell.configure(version=2, undeclared='record', mcp_servers={'mail': {}}, tokens={'max_wait': '1ms'},
                              actions={'send': {'tool': 'mail/write', 'unique': {'by': ['ref']}, **APPROVAL}})
    shell.open(*options)  # keeps the gateway running
    client = shell.connect(*options, '--name', 'mail')
    client.call(ref='a')
    client.close()
    [call] = shell.ask('op', 'list')['operations']
    assert shell.run('approve', call['id'], '--yes', '--fingerprint', call['fingerprint']).returncode == 0
    text = eventually(lambda: shell.run('op', 'list', '--needs-operator').stderr.partition('MCP server')[2])
    assert shell.run(*printed(text, 'op cancel')).returncode == 0
    assert shell.ask('op', 'show', call['id'])['state'] == 'cancelled' and not shell.received('tools/call')


def test_queued_write_is_listed_until_its_stored_credential_works(start_gate, api, tmp_path):
    gate = start_gate(config=file(api, settings={'credential': {'secret': 'ci'}, 'accounts': 'all'}, **OUTBOX)
                      | {'accounts': {'from': 'key'}, 'master_key': {'file': write_key(tmp_path / 'master.key')}})
    id = deploy(gate, headers={'Counterfoil-Key': gate.key('web', 'bot')['key']}).operation
    assert 'secret' in advice(gate, id)
    api.always('/deploy', answer(401, works=False))
    assert command('secret', 'set', 'ci', '--data', gate.data, stdin='an-expired-secret').returncode == 0
    eventually(lambda: '401' in shown(gate, id).get('stalled_by', ''))
    api.always('/deploy', answer(429, works=False))
    eventually(lambda: (write := shown(gate, id))['state'] == 'queued' and 'stalled_by' not in write)
    api.always('/deploy', answer())
    wait_state(gate, id, 'completed')
    assert api.effects() == 1


@pytest.mark.every_case
@pytest.mark.parametrize('verb, state, effects', [('send', 'completed', 1), ('cancel', 'cancelled', 0)])
def test_acknowledged_write_that_got_401_is_listed(start_gate, api, verb, state, effects):
    gate = start_gate(config=file(api, unique=None, client_mode='native', **OUTBOX)
                      | {'outbox': {'first_pause': '10m', 'max_pause': '10m'}})
    api.plan('/deploy', answer(401, works=False))
    id = deploy(gate, headers={'Authorization': 'Bearer ci'}).operation
    text = advice(gate, id)
    assert '401' in text
    paste(text, f'op {verb} {id} --why REASON')
    wait_state(gate, id, state)
    assert (listed(gate), api.effects()) == ([], effects)


def test_backlog_is_not_listed(start_gate, api):
    gate, hold = start_gate(config=file(api, **OUTBOX) | {'outbox': {'concurrency': 1}}), Hold()
    api.plan('/deploy', held(hold))
    deploy(gate)
    hold.wait_entered()
    id = deploy(gate, 'r2').operation
    time.sleep(2.1)  # until it is overdue
    assert (shown(gate, id)['state'], listed(gate)) == ('queued', [])
    hold.release()
    wait_state(gate, id, 'completed')


def test_job_that_is_resent_into_a_401_is_listed(start_gate, api):
    """Its client has had the job's 202, and need not retry."""
    gate = start_gate(config=file(api, **JOB, **LOCK | {'lock': {'on': ['service'], 'held': 'queue'}}))
    id = start_job(gate, api)
    api.always('/deploy', answer(401, works=False))
    paste(op(gate, 'show', id).stdout, '--did-not')
    eventually(lambda: f'op send {id}' in op(gate, 'list', '--needs-operator').stderr)


def test_probing_ends_when_a_reload_removes_the_upstream(start_gate, api, upstream):
    fields = {'fields': {'release': {'type': 'string', 'required': True}}, 'unknown_fields': 'keep'}
    gate = start_gate(config=file(api, unique=None, **fields, **PROBE))
    api.plan('/deploy', drop())
    api.always('/found', answer(503, works=False))
    id = deploy(gate).operation
    api.wait_seen('/found')
    assert not reload(gate, file(upstream, 'shop', unique=None, **fields, **PROBE))
    gate.wait_log('its upstream is no longer declared')
    assert command('op', 'resolve', id, '--probe', '--yes', '--data', gate.data).returncode == 1
    assert shown(gate, id)['state'] == 'unknown' and not upstream.seen('/found')


def test_status_query_ends_when_its_client_disconnects(start_gate, api):
    """Otherwise its wait would delay the shutdown."""
    gate = start_gate(config=file(api, **APPROVAL) | {'tokens': {'max_wait': '60s'}})
    target = f'/.counterfoil/operations/{deploy(gate, headers={"Prefer": "respond-async, wait=0"}).operation}'
    with Connection(gate.port) as connection:
        connection.send_request('GET', target + '?wait=60')
        assert not connection.has_bytes_within(0.2)
        connection.abort()
    assert gate.get(target).json()['state'] == 'awaiting_approval' and not api.seen()


def test_second_server_of_an_action_has_its_own_budgets(shell, api, upstream):
    opens = {'fields': money(), 'opens_budget': {'id': 'response/id', 'amount': 'amount'}}
    refund = {'route': 'POST /refund/{id}', 'fields': money(), 'budget': {'of': 'id', 'amount': 'amount'}}

    def post(server, path):
        settings = file(server, unique=None, **opens)
        settings['actions']['refund'] = refund
        run = shell.open(*shell.declare(f'at-{server.port}', **settings))
        return run.curl('-H', f'Idempotency-Key: {server.port}{path}', '--json', '{"amount": 5, "currency": "EUR"}',
                        server.url + path)

    api.plan('/deploy', said(DEPLOYED, 201))
    assert post(api, '/deploy')[0] == 201
    assert 'budget-unknown' in post(upstream, '/refund/d1')[1] and post(api, '/refund/d1')[0] == 201
