"""The gateway's own tools compare headers as the proxy does."""
import json

import pytest

from harness.mcp import operation, outcome, text
from harness.mcp_http import MODERN, HttpClient

KEY = 'io.counterfoil/token'


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return json.dumps({'version': 2, 'undeclared': 'keyed',
                       'accounts': {'from': 'credential', 'credential_headers': ['X-Api-Key']},
                       'upstreams': {'default': {'url': upstream.url}}, 'mcp': {'request': ['default']},
                       'actions': {'note': {'route': 'POST /notes/{id}', 'unique': {'per': 'content', 'for': '1h'}}}})


def write(client, path, key, **more):
    return client.call('counterfoil_request', {KEY: key} if key else None, method='POST', path=path, **more)


def test_callers_who_share_a_token_do_not_share_results(gate, upstream, path, token, account):
    alice, bob = (HttpClient(gate, '', MODERN, account) for _ in range(2))
    alice.headers['X-Api-Key'], bob.headers['X-Api-Key'] = 'alice', 'bob'
    first = operation(write(alice, path, token))['id']
    assert outcome(write(alice, path, token)) == 'replayed'
    refusals = [write(bob, path, token), bob.call('counterfoil_status', token=token),
                bob.call('counterfoil_status', operation=first), bob.call('counterfoil_cancel', operation=first)]
    assert operation(refusals[0])['problem'] == 'credential-changed' and 'another caller' in text(refusals[0])
    for result in refusals:
        assert operation(result)['problem'] in ('credential-changed', 'not-found') and first not in json.dumps(result)
    assert bob.call('counterfoil_status')['structuredContent']['operations'] == []
    assert alice.call('counterfoil_status', token=token)['structuredContent']['id'] == first
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('has_key, problem', [(True, 'headers-changed'), (False, 'request-differs')])
def test_a_call_with_other_headers_is_no_replay(gate, upstream, path, number, token, account, has_key, problem):
    client, target = HttpClient(gate, '', MODERN, account), path if has_key else f'/notes/{number}'

    def call(branch):
        arguments = {'method': 'POST', 'path': target, 'headers': {'X-Branch': branch}}
        meta = {KEY: token} if has_key else {}
        return client.request('tools/call', name='counterfoil_request', arguments=arguments, _meta=meta).result()

    first = operation(call('berlin'))['id']
    other = call('paris')
    assert other['isError'] and operation(other)['problem'] == problem and 'structuredContent' not in other
    status = client.call('counterfoil_status', operation=first)['structuredContent']
    assert status['state'] == 'completed' and 'Repeat the request' in status['result']
    assert operation(call('berlin'))['id'] == first
    assert upstream.effects(target) == 1


def test_a_response_to_a_credential_in_the_body_needs_the_call(gate, upstream, path, token):
    client = HttpClient(gate, '', MODERN)
    first = operation(write(client, path, token, body={'password': 'x'}))['id']
    status = client.call('counterfoil_status', operation=first)['structuredContent']
    assert status['state'] == 'completed' and 'Repeat the request' in status['result']
    assert outcome(write(client, path, token, body={'password': 'x'})) == 'replayed'
    assert upstream.effects(path) == 1
