"""Slack and ntfy notifications, and the webhook's events for unknown outcomes and restore holds.

A test shows that something is not reported by causing a later event, whose message then comes first.
"""
import concurrent.futures
import json
import re
import threading

import pytest

from harness.chat import CONSOLE, HOOK, Chat
from harness.fault import Machine, needs_machine
from harness.gate import command
from harness.metrics import sample
from harness.people import Person
from harness.postgres import ON_POSTGRES
from harness.rules import Directory, Honouring, needed, resolve, ruled, text, told
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

UNKNOWN = 'A write has an unknown outcome'
PROBE = {'get': '/find?name={name}', 'found': {'status': 200, 'at': '/data/0'},
         'absent': {'status': 200, 'empty': '/data'}, 'settle': '10ms', 'every': '100ms'}
ACTIONS = {
    'pay': {'route': 'POST /pay', 'fields': {'name': needed(), 'memo': text(secret=True)},
            'summary': 'Pay {name}', 'approval': {'when': 'always', 'consequence': 'Charges a card.'}},
    'reset': {'route': 'POST /users/{user}/reset', 'fields': {'password': needed()},
              'summary': 'Set {user} to {password}', 'approval': {'when': 'always'}},
    'invite': {'route': 'POST /teams/{team}/invites/{token}/accept', 'summary': 'Accept {token}'},
    'env': {'route': 'POST /env', 'fields': {'name': needed(), 'value': needed()}, 'summary': 'Set {name} to {value}'},
    'probed': {'route': 'POST /probed', 'fields': {'name': needed()}, 'probe': PROBE},
    'brief': {'route': 'POST /brief', 'fields': {'name': needed()}, 'probe': {**PROBE, 'give_up': '1s'}},
    'keyed': {'route': 'POST /keyed', 'downstream_key': {'header': 'Idempotency-Key', 'only_on_retry': False}},
    'queued': {'route': 'POST /queued', 'dispatch': 'outbox'},
}
both_formats = pytest.mark.parametrize('chat', ['slack', 'ntfy'], indirect=True)


@pytest.fixture
def chat(request):
    server = Chat(getattr(request, 'param', 'slack'), listening=False)
    yield server
    server.stop()


@pytest.fixture
def start(start_gate, upstream, chat):
    def start_with(listening=True, gate_options=None, **notify):
        upstream.forget()
        if listening:
            chat.listen()
        return start_gate(config=ruled(upstream, ACTIONS, **chat.settings(**notify)), **gate_options or {})
    return start_with


def lose(gate, upstream, path='/v1/tickets', key='lost', **options):
    upstream.plan(path, drop())
    response = gate.post(path, key, **{'json': {'name': key}, **options})
    assert response.state == 'unknown', response
    return response.operation


def private(file, content):
    file.touch(0o600)
    file.write_text(content)
    return str(file)


@both_formats
def test_an_unknown_outcome_is_reported_with_a_link_that_grants_nothing(start, chat, upstream):
    gate = start()
    id = lose(gate, upstream, key='the-key', json={'title': 'the-body'}, account='Bearer the-credential')
    message, = chat.messages()
    assert (message.title, message.link) == (UNKNOWN, f'{CONSOLE}/#/unknown/{id}')
    assert 'POST /v1/tickets' in message.text and id in message.text
    assert not re.search('the-key|the-body|the-credential|--happened|--did-not', chat.last(HOOK).body.decode())
    assert gate.admin(f'/api/operations/{id}').status == 401
    gate.wait_log('"notified"')
    assert 'secret-part' not in '\n'.join(gate.log + gate.stdout) + gate.operator('/metrics').body.decode()


@pytest.mark.every_case
@both_formats
def test_client_text_stays_text_in_an_approval_request(start, chat):
    gate = start()
    name = '<!channel> @here https://a.example/x b.example 10.0.0.1 *x* & 12.50\nsk_live_0123456789'
    id = gate.post('/pay', 'a', json={'name': name, 'memo': 'hunter2'}).operation
    message, = chat.messages()
    assert (message.title, message.link) == ('Approval needed', f'{CONSOLE}/#/approvals/{id}')
    assert not re.search(r'@here|://|\.example|10\.0|sk_live|hunter2|\n.*12\.50|12\.50\n', message.text), message.text
    assert all(part in message.text for part in ('b[.]example', '12.50', '••••', 'Charges a card.', '30 minutes'))
    assert ('&lt;!channel&gt;' if chat.format == 'slack' else '<!channel>') in message.text


def test_a_summary_that_would_show_a_credential_is_left_out(start, chat, upstream):
    gate = start()
    gate.post('/users/ann/reset', 'a', json={'password': 'hunter2'})
    invite = lose(gate, upstream, '/teams/blue/invites/hunter2/accept', 'b')
    lose(gate, upstream, '/env', 'c', json={'name': 'DB_PASSWORD', 'value': 'hunter2'})
    lose(gate, upstream, '/env', 'd', json={'name': 'REGION', 'value': 'eu'})
    assert {message.text.partition('\n')[0] for message in chat.messages(4)} == {
        'Request: POST /users/ann/reset', 'Request: POST /teams/blue/invites/••••/accept', 'Request: POST /env',
        'Request: Set “REGION” to “eu”'}
    preview = gate.operator(f'/api/operations/{invite}').json()['request_preview']
    assert preview['target'] == '/teams/blue/invites/••••/accept'


@both_formats
def test_long_text_is_cut(start, chat, upstream):
    lose(start(), upstream, '/v1/' + '%3C%26.a%C3%A9' * 300)
    assert '…\nAction: other.two\nOperation: op_' in chat.messages()[0].text


def test_a_burst_becomes_one_summary(start, chat, upstream):
    gate = start()
    upstream.always('/burst', drop())
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        assert set(pool.map(lambda n: gate.post('/burst', f'key-{n}').state, range(500))) == {'unknown'}
    eventually(lambda: sum(int(re.match(r'\d*', m.title)[0] or 1) for m in chat.messages()) == 500)
    messages = chat.messages()
    assert len(messages) <= 5  # one, unless the machine stalls for seconds during the burst
    assert any(m.link == f'{CONSOLE}/#/unknown' and 'The first: POST /burst' in m.text for m in messages)
    gate.wait_gauge('notices_waiting', 0)


def test_many_approval_requests_become_one_summary(start, chat) -> None:
    gate = start(listening=False)
    for n in range(5):
        gate.post('/pay', f'key-{n}', json={'name': f'name-{n}'})
    gate.stop()
    chat.listen()
    gate.start()
    assert [message.title for message in chat.messages()] == ['5 requests need approval']


def test_a_receiver_that_is_down_across_a_restart_hears_only_what_is_still_open(start, chat, upstream):
    gate = start(listening=False)
    resolved = lose(gate, upstream, key='resolved')
    decided = gate.post('/pay', 'decided', json={'name': 'a'}).operation
    left = lose(gate, upstream, key='left')
    gate.wait_log('notice-not-taken')
    resolve(gate, resolved, 'happened')
    assert Person(gate).deny(decided).status == 200
    gate.stop()
    chat.listen()
    gate.restart()
    chat.messages()
    gate.wait_gauge('notices_waiting', 0)
    assert [message.link for message in chat.messages()] == [f'{CONSOLE}/#/unknown/{left}']


def test_an_outcome_lost_in_a_crash_is_reported_once(start, chat, upstream):
    gate = start()
    upstream.plan('/crash', held(hold := Hold()))
    threading.Thread(target=told, args=(gate, '/crash', 'a')).start()
    hold.wait_entered()
    gate.kill9()
    hold.release()
    gate.restart()
    assert 'POST /crash' in chat.messages()[0].text
    gate.wait_log('"notified"')
    assert gate.post('/crash', 'a').state == 'unknown'
    gate.stop()
    later = lose(gate.restart(), upstream)
    assert later in chat.messages(2)[1].link


def test_what_reconciliation_settles_is_not_reported(start, chat, upstream):
    gate = start()
    directory, honouring = Directory('name'), Honouring()
    directory.faults, honouring.faults = [drop()], [drop()]
    upstream.always('/probed', directory.writes)
    upstream.always('/find', directory.asks)
    upstream.always('/keyed', honouring.behaviour)
    for path in ('/probed', '/keyed'):
        gate.wait_state(gate.post(path, path, json={'name': 'a'}).operation, 'completed')
    upstream.plan('/queued', drop())
    dispatched = gate.post('/queued', 'queued').operation
    assert [message.link for message in chat.messages()] == [f'{CONSOLE}/#/unknown/{dispatched}']


@pytest.mark.parametrize('path, after, wanted', [('/probed', '200ms', 'inconclusive so far'),
                                                 ('/keyed', '200ms', 'inconclusive so far'),
                                                 ('/brief', '1h', 'Check the upstream')])
def test_what_reconciliation_cannot_settle_is_reported_once(start, chat, upstream, path, after, wanted):
    gate = start(unknown_after=after)
    upstream.always('/find', answer(500, works=False))
    upstream.always('/keyed', drop())
    id = lose(gate, upstream, path)
    message, = chat.messages()
    assert id in message.link and wanted in message.text
    gate.wait_log('"notified"')
    assert gate.post(path, 'lost', json={'name': 'lost'}).state in ('unknown', 'running')
    later = lose(gate, upstream, key='later')
    assert later in chat.messages(2)[1].link


def test_retry_after_is_honoured(start, chat, upstream):
    chat.plan(HOOK, answer(429, [('Retry-After', '4')]))
    lose(start(), upstream)
    first, second = chat.messages(2)
    assert first == second and chat.seen(HOOK)[1].at - chat.seen(HOOK)[0].at >= 4


@needs_machine
def test_what_is_given_up_is_counted(start, chat, upstream, tmp_path):
    machine = Machine(tmp_path, tmp_path / 'data')
    chat.always(HOOK, answer(410))
    gate = start(gate_options={'data': tmp_path / 'data', 'env': machine.env})
    for n in range(5):
        lose(gate, upstream, key=f'key-{n}')
    gate.wait_log('notice-not-taken')
    assert sample(gate, 'notices_given_up_total') == 0
    machine.clock_ms = 4 * 24 * 3600 * 1000
    gate.wait_gauge('notices_given_up_total', 5)
    gate.wait_gauge('notices_waiting', 0)


@pytest.mark.skipif(ON_POSTGRES, reason='tests/cluster restores PostgreSQL')
def test_a_restore_hold_is_reported_once(start, chat, upstream):
    gate = start()
    gate.stop()
    assert command('restore', '--in-place', '--data', gate.data).returncode == 0
    gate.restart()
    message, = chat.messages()
    assert 'paused' in message.title and message.link == f'{CONSOLE}/#/overview'
    gate.wait_log('"notified"')
    gate.stop()
    assert gate.restart().operator('/api/restore').json() == {'held': True}
    assert command('restore', '--acknowledge', '--data', gate.data).returncode == 0
    assert gate.operator('/api/restore').json() == {'held': False}
    assert lose(gate, upstream) in chat.messages(2)[1].link


@pytest.mark.parametrize('chat', ['ntfy'], indirect=True)
def test_ntfy_token_selected_events_and_the_default_link(start_gate, chat, upstream, tmp_path):
    chat.listen()
    notify = chat.settings(events=['approvals'], token_file=private(tmp_path / 'token', 'tk_' + 'a' * 29 + '\n'))
    gate = start_gate(config=ruled(upstream, ACTIONS, notify=notify['notify']))
    lose(gate, upstream)
    id = gate.post('/pay', 'a', json={'name': 'a'}).operation
    assert [message.link for message in chat.messages()] == [f'http://127.0.0.1:{gate.admin_port}/#/approvals/{id}']
    assert chat.last(HOOK).get('Authorization') == 'Bearer tk_' + 'a' * 29


def test_a_webhook_gets_the_new_events_only_on_request(start, chat, upstream, tmp_path):
    webhook = {'format': 'webhook', 'secret_file': private(tmp_path / 'secret', 's' * 32)}
    gate = start(**webhook)
    lose(gate, upstream)
    gate.post('/pay', 'a', json={'name': 'a'})
    gate.wait_log('"notified"')
    assert [seen.json()['type'] for seen in chat.seen(HOOK)] == ['approval.asked']

    gate.reload(ruled(upstream, ACTIONS, **chat.settings(**webhook, events=['unknown', 'restore'])))
    gate.wait_log('"reloaded"')
    id = lose(gate, upstream, '/hooks/ghp_0123456789abcdef', 'second')
    chat.wait_seen(HOOK, 2)
    event = chat.last(HOOK).json()
    assert event['type'] == 'operation.unknown' and chat.last(HOOK).get('webhook-signature').startswith('v1,')
    assert event['data'] == {**event['data'], 'operation': id, 'method': 'POST', 'path': '/hooks/••••',
                             'reconciling': False, 'link': f'{CONSOLE}/#/unknown/{id}'}
    if not ON_POSTGRES:
        gate.stop()
        assert command('restore', '--in-place', '--data', gate.data).returncode == 0
        gate.restart()
        eventually(lambda: chat.last(HOOK).json()['type'] == 'restore.hold')


@pytest.mark.parametrize('notify, wanted', [
    ({'format': 'slack'}, 'has no effect without notify.url'),
    ({'url': 'https://chat.test/s3cret'}, 'set notify.format to slack or ntfy'),
    ({'format': 'ntfy', 'url': 'https://s3cret.test'}, 'does not end in an ntfy topic'),
    ({'format': 'ntfy', 'url': 'https://chat.test/s3cret.x'}, 'does not end in an ntfy topic'),
    ({'format': 'slack', 'url': 'chat.test/s3cret'}, 'is not an http:// or https:// URL'),
    ({'format': 'slack', 'url': 'https://chat.test/s3cret', 'secret_file': '/none'}, 'only signs the webhook format'),
    ({'format': 'slack', 'url': 'https://chat.test/s3cret', 'token_file': '/none'}, 'is only for ntfy'),
    ({'format': 'slack', 'url': 'https://chat.test/s3cret', 'events': ['all']},
     'use approvals, unknown, restore, pause or caps'),
    ({'format': 'slack', 'url': 'https://chat.test/s3cret'}, 'set console.url'),
])
def test_configuration_reports_name_the_fix_but_not_the_url(tmp_path, notify, wanted):
    file = tmp_path / 'gate.yaml'
    file.write_text(json.dumps({'version': 2, 'upstreams': {'default': {'url': 'http://127.0.0.1:9'}},
                                'notify': notify}))
    checked = command('config', 'check', file)
    assert wanted in checked.stdout + checked.stderr and 's3cret' not in checked.stdout + checked.stderr
