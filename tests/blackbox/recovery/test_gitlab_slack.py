"""The gitlab and slack profiles recover what they can, and change nothing else."""
import json
import time
import urllib.parse

import pytest

from harness.gate import Gate, config
from harness.rules import said
from harness.upstream import Upstream, behaviour, drop
from harness.waiting import eventually

from .tracker import stamp

FORM = {'Content-Type': 'application/x-www-form-urlencoded'}


def serve(directory, name, version):
    api = Upstream()
    gate = Gate(directory.mktemp(name), config=config({'url': api.url, 'profile': name}, undeclared='keyed'),
                version=version).start()
    yield gate, api
    gate.stop()
    api.stop()


@pytest.fixture(scope='module')
def gitlab(tmp_path_factory, file_version):
    yield from serve(tmp_path_factory, 'gitlab', file_version)


@pytest.fixture(scope='module')
def slack(tmp_path_factory, file_version):
    yield from serve(tmp_path_factory, 'slack', file_version)


def answered(send):
    return eventually(lambda: (response := send()).status < 300 and response)


@pytest.mark.parametrize('is_fork', [False, True])
@pytest.mark.business_keys
def test_a_merge_request_is_recovered(gitlab, number, is_fork):
    def list_made(exchange):
        said([{**api.seen(path)[0].json(), 'id': 7, 'created_at': stamp(time.time())}])(exchange)
    gate, api = gitlab
    path, target = f'/api/v4/projects/a%2F{number}/merge_requests', f'/api/v4/projects/{number}/merge_requests'
    body = {'title': 'a', 'description': 'b', **({'target_project_id': number} if is_fork else {})}
    api.plan(path, drop())
    api.always(target if is_fork else path, behaviour(list_made, works=False))
    response = answered(lambda: gate.post(path, json=body))
    assert (response.status, response.json()['description'], api.effects(path)) == (201, 'b', 1)


@pytest.mark.parametrize('path, body', [
    ('issues', {'title': 'a', 'merge_request_to_resolve_discussions_of': 3}), ('merge_requests', {'title': 'a'}),
    ('issues', {'title': 'a', 'description': '/assign me'}), ('issues/1/notes', {'body': '/close'})])
def test_defaults_and_quick_actions_get_no_marker(gitlab, number, path, body):
    gate, api = gitlab
    assert gate.post(f'/api/v4/projects/{number}/{path}', json=body).status == 201
    assert api.last(f'/api/v4/projects/{number}/{path}').json() == body


@pytest.mark.business_keys
def test_a_reply_on_the_second_page_of_a_thread_is_recovered(slack):
    def replies(exchange):
        query = dict(urllib.parse.parse_qsl(exchange.request.target.partition('?')[2]))
        assert (query['channel'], query['ts'], query['include_all_metadata']) == ('C1', parent['ts'], 'true')
        sent = dict(urllib.parse.parse_qsl(api.last('/api/chat.postMessage').body.decode()))
        reply = {'ts': f'{now + 1:.6f}', 'text': sent['text'], 'metadata': json.loads(sent['metadata'])}
        page = {'messages': [parent, reply], 'has_more': False} if 'cursor' in query else {
            'messages': [parent, {'ts': f'{now:.6f}'}], 'has_more': True, 'response_metadata': {'next_cursor': 'x'}}
        said({'ok': True, **page})(exchange)
    (gate, api), parent, now = slack, {'ts': '1700000000.000100', 'text': 'Question'}, time.time()
    api.plan('/api/chat.postMessage', drop())
    api.always('/api/conversations.replies', behaviour(replies, works=False))
    before, form = api.mark(), f'channel=C1&thread_ts={parent["ts"]}&text=a'.encode()
    response = answered(lambda: gate.post('/api/chat.postMessage', body=form, headers=FORM))
    assert response.json()['message'] == {'ts': f'{now + 1:.6f}', 'text': 'a'}
    assert api.effects('/api/chat.postMessage', before) == 1


def test_the_clients_metadata_is_sent_as_it_is(slack):
    gate, api = slack
    body = {'channel': 'C1', 'metadata': {'event_type': 'task', 'event_payload': {'id': 1}}}
    gate.post('/api/chat.postMessage', json=body)
    assert api.last('/api/chat.postMessage').json() == body


@pytest.mark.parametrize('method', ['chat.postMessage', 'chat.update', 'bookmarks.add'])
def test_errors_under_status_200(slack, token, method):
    gate, api = slack
    api.plan(f'/api/{method}', *(said({'ok': False, 'error': error}) for error in ('ratelimited', 'channel_not_found')))
    limited, refused = (gate.post(f'/api/{method}', token, json={'channel': 'C1'}) for _ in range(2))
    assert (limited.json()['error'], refused.json()['error']) == ('ratelimited', 'channel_not_found')
    assert refused.state == 'failed'
