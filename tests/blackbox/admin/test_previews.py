"""Operators see what an unknown operation sent, and stored responses, with credentials masked."""
import contextlib
import gzip
import json
import sqlite3
import threading

import pytest

from harness.gate import files_of
from harness.people import person
from harness.postgres import ON_POSTGRES, sql, store_settings
from harness.rules import MEDIA, needed, op, op_json, resolve, ruled, text, told
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

MASK = '••••'
FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
FIELDS = {'name': needed(), 'memo': text(secret=True)}
ACTIONS = {'declared': {'route': 'POST /declared', 'fields': FIELDS},
           'queued': {'route': 'POST /queued', 'fields': FIELDS, 'dispatch': 'outbox'}}


@pytest.fixture
def start(start_gate, upstream):
    audit = {'checkpoint_interval': '200ms'}
    return lambda **sections: start_gate(config=ruled(upstream, ACTIONS, audit=audit, **sections))


def preview_of(gate, id):
    return gate.operator(f'/api/operations/{id}').json().get('request_preview')


def lose(gate, upstream, target, key, **options):
    upstream.plan(target.partition('?')[0], drop())
    response = gate.post(target, key, **options)
    assert response.state == 'unknown', response
    return response.operation


def stored(gate, table):
    """Counts rows. This stops the gateway, which holds a lock on its SQLite database."""
    gate.stop()
    if ON_POSTGRES:
        return int(sql(store_settings(gate.data)['store'], f'SELECT count(*) FROM counterfoil.{table}'))
    with contextlib.closing(sqlite3.connect(f'file:{gate.data}/counterfoil.db?mode=ro', uri=True)) as db:
        return db.execute(f'SELECT count(*) FROM {table}').fetchone()[0]


def test_headers_query_and_json_are_shown_masked(gate, upstream, path, token):
    body = {'title': 'Printer\x1b[2J on fire', 'id': 9007199254740993, 'user': {'password': 'hunter2'},
            'note': 'use ghp_hunter2hunter2', 'env': [{'name': 'DB_PASSWORD', 'value': 'hunter2'}]}
    headers = {'X-Api-Key': 'hunter2', 'Cookie': 'a=hunter2', 'X-Team': 'blue'}
    id = lose(gate, upstream, path + '?project=a%20b&api_key=hunter2&key=hunter2', token, json=body,
              account='Bearer hunter2', headers=headers)
    preview = preview_of(gate, id)
    assert (preview['method'], preview['target']) == ('POST', f'{path}?project=a b&api_key={MASK}&key={MASK}')
    assert json.loads(preview['body']) == {**body, 'user': {'password': MASK}, 'note': f'use {MASK}',
                                           'env': [{'name': 'DB_PASSWORD', 'value': MASK}]}
    assert {'name': 'X-Team', 'value': 'blue'} in preview['headers'] and not preview['truncated']
    shown = op(gate, 'show', id).stdout
    assert 'What was sent' in shown and 'on fire' in shown and '\x1b' not in shown
    assert 'hunter2' not in shown + json.dumps(preview) and op_json(gate, 'show', id)['request_preview'] == preview
    assert 'request_preview' not in gate.operation(f'{id}?api_key=hunter2&key=hunter2', 'Bearer hunter2', headers)


def test_a_name_is_masked_wherever_it_stands(gate, upstream, path, token):
    values = dict.fromkeys(['access_code', 'code_verifier', 'assertion', 'otp', 'Jenkins-Crumb'], 'hunter2')
    id = lose(gate, upstream, path + '?' + '&'.join(f'{name}=hunter2' for name in values), token, json=values,
              headers={**values, 'X-Ticket': 'hunter2'})
    shown = op(gate, 'show', id).stdout
    assert shown.count('code_verifier') == 3 and 'hunter2' not in shown


MULTIPART = (b'--b\r\nContent-Disposition: form-data; name="to"\r\n\r\nann\r\n'
             b'--b\r\nContent-Disposition: form-data; name="token"\r\n\r\nhunter2\r\n'
             b'--b\r\nContent-Disposition: form-data; name="f"; filename="a.txt"\r\n\r\nhunter2\r\n--b--\r\n')


@pytest.mark.parametrize('headers, body, wanted', [
    (FORM, b'to=ann+b&card%5Bcvc%5D=123&n=4242424242424242', f'to=ann b\ncard[cvc]={MASK}\nn={MASK}'),
    (FORM, b'{"secret": "hunter2"}', f'{{\n  "secret": "{MASK}"\n}}'),
    ({'Content-Type': 'multipart/form-data; boundary=b'}, MULTIPART, f'to=ann\ntoken={MASK}\nf=(file a.txt, 7 bytes)'),
    ({'Content-Type': 'text/xml'}, b'<a><to>ann\xe9</to><Password>hunter2</Password></a>',
     f'<a><to>ann\ufffd</to><Password>{MASK}</Password></a>'),
    ({**dict(MEDIA), 'Content-Encoding': 'gzip'}, gzip.compress(b'{"to":"ann","token":"hunter2"}', mtime=0),
     f'{{\n  "to": "ann",\n  "token": "{MASK}"\n}}'),
    ({'Content-Type': 'application/octet-stream'}, b'\x00\xffhunter2', None),
], ids=['form', 'mislabelled', 'multipart', 'xml', 'gzip', 'binary'])
def test_bodies(gate, upstream, path, token, headers, body, wanted):
    preview = preview_of(gate, lose(gate, upstream, path, token, headers=headers, body=body))
    assert (preview['body'], preview['body_length']) == (wanted, len(body))
    assert preview['body_omitted'] == (None if wanted else 'binary data')


def test_a_value_is_masked_by_the_name_beside_it(gate, upstream, path, token):
    def body(secret):
        return {'headers': [['X-Api-Key', secret], ['X-Team', 'blue']],
                'patch': [{'value': secret, 'path': '/password'}, {'value': 'ann', 'path': '/owner'}],
                'options': [{'OptionName': 'DBPassword', 'OptionValue': secret}],
                'callback': f'https://a.test/cb?page=2&code={secret}'}
    assert json.loads(preview_of(gate, lose(gate, upstream, path, token, json=body('hunter2')))['body']) == body(MASK)


def test_a_preview_is_bounded(gate, upstream, path, token):
    body = {'long': 'é ' * 100000, 'after': 'visible', 'many': list(range(20000))}
    preview = preview_of(gate, lose(gate, upstream, path, token, json=body))
    assert preview['truncated'] and len(preview['body'].encode()) < 9000 and '"after": "visible"' in preview['body']


def test_declared_secrets_are_masked_also_when_the_gateway_sends(start, upstream):
    gate = start()
    upstream.plan('/queued', drop())
    ids = [gate.post('/queued', 'a', json={'name': 'ann', 'memo': 'hunter2'}).operation,
           lose(gate, upstream, '/declared', 'b', json={'name': 'ann', 'memo': 'hunter2'})]
    for id in ids:
        gate.wait_state(id, 'unknown')
        assert json.loads(preview_of(gate, id)['body']) == {'name': 'ann', 'memo': MASK}


def test_after_a_crash_the_stored_request_supplies_the_preview(start, upstream, path):
    gate = start()
    upstream.plan(path, held(hold := Hold()))
    threading.Thread(target=told, args=(gate, path, 'a'), kwargs={'json': {'to': 'ann'}}).start()
    hold.wait_entered()
    gate.kill9()
    hold.release()
    id = gate.restart().operator('/api/operations').json()['operations'][0]['id']
    gate.wait_state(id, 'unknown')
    assert gate.post(path, 'a', json={'to': 'bob'}).status == 422
    preview = preview_of(gate, id)
    assert (preview['source'], json.loads(preview['body']), upstream.effects(path)) == ('request', {'to': 'ann'}, 1)


def test_it_is_encrypted_unlogged_and_purged_and_successes_have_none(start, upstream, path):
    gate = start(tokens={'retention': '100ms'}, log={'level': 'debug'})
    assert gate.post(path, 'fine').status == 201
    id = lose(gate, upstream, path, 'lost', json={'to': 'needle-in-the-body'})
    gate.kill9()
    assert 'needle' in preview_of(gate.restart(), id)['body'] and stored(gate, 'preview') == 1
    assert not any(b'needle' in content for _, content in files_of(gate.data))
    if ON_POSTGRES:
        assert stored(gate, "preview WHERE position('needle' IN value) = 0") == 1
    resolve(gate.restart(), id, 'happened')
    entries = eventually(lambda: (body := gate.operator('/api/audit').body).count(b'resolved') and body)
    assert b'needle' not in entries and 'needle' not in '\n'.join(gate.log)
    gate.stop()
    gate.restart()
    eventually(lambda: gate.operator(f'/api/operations/{id}').status == 404)
    assert stored(gate, 'preview') == stored(gate, 'notice') == 0


def test_it_can_be_turned_off(start, upstream, path):
    gate = start(preview={'requests': False})
    upstream.plan('/queued', drop())
    ids = [lose(gate, upstream, path, 'a'), gate.post('/queued', 'b', json={'name': 'ann'}).operation]
    gate.wait_state(ids[1], 'unknown')
    assert gate.post(path, 'a').state == 'unknown'
    assert [preview_of(gate, id) for id in ids] == [None, None] and stored(gate, 'preview') == 0


def test_only_operators_of_the_account_see_contents(start, upstream, path):
    gate = start(accounts={'from': 'key'})
    agent = 'Bearer ' + gate.key('acme', 'agent')['key']
    done = gate.post(path, 'a', account=agent).operation
    lost = lose(gate, upstream, path, 'b', account=agent)
    for role, account, status, sees in (('operator', 'acme', 200, True), ('operator', 'other', 404, False),
                                        ('approver', 'acme', 403, False), ('auditor', 'acme', 403, False)):
        viewer = person(gate, role + account, role, account=account)
        assert viewer.ask(f'/api/operations/{done}/response').status == status
        assert ('request_preview' in viewer.ask(f'/api/operations/{lost}').json()) == sees


def test_a_stored_response_is_masked_and_reading_it_is_audited(start, upstream, path):
    gate = start()
    body = json.dumps({'id': 'pi_3MtwBwLkdIwHu7ix28a3tqPa', 'client_secret': 'hunter2'}).encode()
    upstream.plan(path, answer(402, MEDIA + [('X-Auth-Token', 'hunter2')], body))
    id = gate.post(path, 'a').operation
    shown = op(gate, 'show', id, '--response').stdout
    assert 'Status 402' in shown and 'pi_3MtwBwLkdIwHu7ix28a3tqPa' in shown and 'hunter2' not in shown
    assert gate.post(path, 'a').body == body
    entry, = eventually(lambda: gate.operator('/api/audit?event=response_viewed').json()['entries'])
    assert entry['subject'] == id and entry['by']
    missing = op(gate, 'show', lose(gate, upstream, path, 'b'), '--response')
    assert missing.returncode == 1 and 'no stored response' in missing.stderr
