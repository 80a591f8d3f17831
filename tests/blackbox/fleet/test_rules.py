"""An agent's key does not get around an approval, a business key or `undeclared: deny`."""
import gzip
import json

import pytest

from harness.fleet import HOST
from harness.gate import command, yaml
from harness.remote_mcp import RemoteServer, message

from .files import proxy_file

APPROVAL = {'approval': {'when': 'always'}, 'unique': {'per': 'content'}}
FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
JSON = {'Content-Type': 'application/json'}
MULTIPART = {'Content-Type': 'multipart/form-data; boundary=b'}
CALL = message(id=1, method='tools/call', params={'name': 'x', 'arguments': {'title': 'a'}})
DOORS = HOST + ':80', 'data'


def send(agent, door, method, path, body=None, headers=()):
    """`door` is a host of the proxy listener, or 'data' for the data listener."""
    headers = {'Prefer': 'wait=0', **dict(headers)}
    if isinstance(body, dict):
        body, headers['Content-Type'] = json.dumps(body).encode(), 'application/json'
    agent = agent.restart()
    if door == 'data':
        headers.update({'Counterfoil-Key': agent.key['key'], 'Idempotency-Key': agent.attempt})
    with agent.proxy.gate.connect() if door == 'data' else agent.tunnel(door) as connection:
        return connection.request(method, path, headers, body)


def part(name, content):
    return f'--b\r\nContent-Disposition: form-data; {name}\r\n\r\n{content}\r\n--b--\r\n'.encode()


@pytest.mark.parametrize('edit', [{'unique': {'per': 'content'}}, {'natural': True}, {'route': 'POST /other'}])
def test_post_cannot_name_another_method(start, api, edit):
    agent = start(actions={'edit': {'route': 'POST /t/{id}', **edit},
                           'delete': {'route': 'DELETE /t/{id}', **APPROVAL}}).agent()
    for door in DOORS:
        for request in [('/t/1', b'_method=DELETE', FORM), ('/t/1?.method=DELETE', b'a=1', FORM),
                        ('/t/1', b'_method%00%ff=DELETE', FORM), ('/t/1', part("name='_method'", 'DELETE'), MULTIPART),
                        ('/t/1', b'{"_method": "DELETE"}', {'Content-Type': 'text/plain; a="/json"'}),
                        ('/t/1', rb'{"\u005Fmethod": "DELETE", "a": NaN}', JSON),
                        ('/t/1', {'_method': 'DELETE'}), ('/t/1', part('name="_method"', 'DELETE'), MULTIPART)]:
            assert send(agent, door, 'POST', *request).slug == 'method-override', request
    assert not api.seen()
    for request in [(b'payment_method=card', FORM), ({'text': '_method'},),
                    (part('name="f"; filename="a.py"', 'def _method(): pass'), MULTIPART)]:
        send(agent, DOORS[0], 'POST', '/t/1', *request)
    assert len(api.seen()) == 3


@pytest.mark.every_case
@pytest.mark.parametrize('undeclared', ['deny', 'record'])
def test_search_for_another_method_lets_ordinary_bodies_through(start, api, undeclared):
    agent = start(undeclared=undeclared, actions={
        'small': {'route': 'POST /small', 'natural': True},
        'large': {'route': 'POST /large', 'natural': True, 'max_body': '4MiB'}}).agent()
    upload = part('name="f"; filename="a.js"', 'f().method;' + 'x' * 1_100_000), MULTIPART
    for request in [upload, (b'{"a": "caf\\u00e9"}\n{"b": 1}\n', JSON),
                    (gzip.compress(b'"%s"' % (b'x' * 1_100_000)), {**JSON, 'Content-Encoding': 'gzip'})]:
        assert send(agent, DOORS[0], 'POST', '/large', *request).status == 201
    response = send(agent, DOORS[0], 'POST', '/small', *upload)
    assert "action's max_body" in response.json()['detail'] if undeclared == 'deny' else response.status == 201
    assert api.effects() == 3 + (undeclared == 'record')


@pytest.mark.parametrize('undeclared', ['deny', 'record'])
@pytest.mark.parametrize('upstream', [{'profile': 'slack'},
                                      {'creates': ['"GET /api/{method}"'], 'reads': ['POST /api/users.list']}])
def test_write_cannot_be_sent_as_get(start, api, upstream, undeclared):
    agent = start(default=upstream, undeclared=undeclared, actions={
        'post': {'route': 'POST /api/chat.postMessage', **APPROVAL}, 'open': {'route': 'POST /tickets'}}).agent()
    for door in DOORS:
        for path in '/api/chat.postMessage?text=a', '/API//chat.postMessage/', '/api/users.list', '/tickets':
            send(agent, door, 'GET', path)
        send(agent, door, 'HEAD', '/api/chat.postMessage')
    assert len(api.seen()) == 4 and len(api.seen('/tickets')) == len(api.seen('/api/users.list')) == 2
    assert send(agent, 'data', 'GET', '/api/users.remove').slug == ('undeclared' if undeclared == 'deny' else None)


@pytest.mark.parametrize('door', DOORS)
def test_only_a_declared_header_or_an_operation_splits_a_business_key(start, api, door):
    agent = start(accounts={'from': 'key', 'tenant_headers': ['X-Shop']}).agent()

    def bill(headers):
        return send(agent, door, 'POST', '/bill', {'invoice': 'A'}, headers)

    first = bill({'X-Tenant-Id': '1'})
    for headers in {}, {'X-Tenant-Id': '2'}, {'X-Shop': '1', 'Connection': 'X-Shop'}:
        assert 'accounts.tenant_headers' in bill(headers).body.decode(), headers
    assert bill({'X-Tenant-Id': '1'}).body == first.body and len(api.seen()) == 1
    assert bill({'X-Shop': '1'}).body != first.body and len(api.seen()) == 2
    assert bill({'X-Tenant-Id': '1', 'X-Amz-Target': 'a'}).status == 201 and len(api.seen()) == 3  # another operation


def test_tool_beside_an_api_keeps_its_business_key(start):
    remote = RemoteServer()
    try:
        agent = start(undeclared='deny', mcp_servers={'m': {'upstream': 'm'}},
                      upstreams={'default': {'url': remote.url, 'hosts': [HOST]}, 'm': {'url': remote.url + '/mcp'}},
                      actions={'x': {'tool': 'm/x', 'unique': {'by': ['title']}}}).agent()
        for path, headers, expected in [('/mcp', {}, b'result 1'), ('/mcp', {'X-Tenant-Id': '1'}, b'tenant_headers'),
                                        ('/mcp?a=1', {}, b'request-differs'), ('/mcp', {}, b'result 1')]:
            assert expected in send(agent, DOORS[0], 'POST', path, CALL, headers).body
        assert remote.calls() == 1
    finally:
        remote.stop()


def nested(api, **actions):
    return {'tokens': {'max_wait': '20ms'},
            'upstreams': {'default': {'url': api.url, 'hosts': [HOST]}, 'm': {'url': api.url + '/mcp'},
                          'v2': {'url': api.url + '/v2', 'graphql': ['/graphql']}},
            'mcp_servers': {'m': {'upstream': 'm'}},
            'actions': {'deploy': {'route': 'POST /deploy', 'upstream': 'v2', **APPROVAL},
                        'mutate': {'route': 'POST /graphql', 'upstream': 'v2', **APPROVAL},
                        'x': {'tool': 'm/x', **APPROVAL}, **actions}}


@pytest.mark.parametrize('undeclared', ['deny', 'record'])
def test_nested_upstream_keeps_its_rules(start, api, undeclared):
    agent = start(undeclared=undeclared, **nested(api)).agent()
    assert send(agent, DOORS[0], 'POST', '/v2/deploy', {}).slug == 'approval-pending'
    for door in DOORS:
        for request in [('POST', '/v2/deploy', {}), ('POST', '//V%32/deploy', {}), ('POST', '/mcp', CALL),
                        ('GET', '/v2/graphql?query=mutation%7Bdrop%7D'), ('GET', '/a/../mcp'), ('GET', '/v20')]:
            send(agent, door, *request)
    assert [seen for seen in api.seen() if b'tools/list' not in (seen.body or b'')] == api.seen('/v20')
    assert len(api.seen('/v20')) == 2


def test_check_finds_rules_that_would_not_apply(api, other, tmp_path):
    def check(upstreams=(), **actions):
        options = nested(api, **actions)
        options['upstreams'].update(upstreams)
        (tmp_path / 'gate.yaml').write_text(yaml(proxy_file(api, **options)))
        return command('config', 'check', str(tmp_path / 'gate.yaml')).stderr

    assert not check()
    for route in 'POST /v2/root', 'POST /{version}/root':
        assert 'would go to the upstream v2' in check(root={'route': route})
    assert 'credential of the upstream v2' in check({'v2': {'url': api.url + '/v2', 'credential': 'admin',
                                                            'accounts': 'all'}})
    assert 'share a url' in check({'twin': {'url': api.url + '/mcp'}})
    hidden = {'url': other.url, 'hosts': [], 'credential': 'admin', 'accounts': 'all'}
    assert 'does not see deploy' in check({'v2': hidden})
    assert 'does not see x' in check({'m': hidden})


def test_check_reports_actions_without_an_upstream(tmp_path):
    for more in '', 'upstreams: {default: {url: bad, hosts: []}, b: {hosts: []}}', \
            'upstreams: {b: {url: "http://a.test", hosts: [], credential: c}}':
        (tmp_path / 'gate.yaml').write_text(
            'version: 2\nproxy: {listen: "127.0.0.1:8082"}\n'
            'actions: {a: {route: POST /a}, b: {tool: x/y}, c: {route: bad, upstream: n}}\n' + more)
        assert 'no upstream has hosts' in command('config', 'check', str(tmp_path / 'gate.yaml')).stderr
