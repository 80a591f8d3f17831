"""Rewriting of Location and Link, and preserve_host."""
import pytest

from harness.client import assert_problem
from harness.gate import config
from harness.upstream import answer, drop


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return config(upstream.url + '/base')


@pytest.mark.parametrize('name, sent, expected', [
    ('Location', 'http://{up}/base/a%2Fb?x=1#y', 'http://gate.test/a%2Fb?x=1#y'),
    ('Location', 'HTTP://{up}/base?x=1', 'http://gate.test/?x=1'),
    ('Content-Location', '//{up}/base/a', 'http://gate.test/a'),
    ('Operation-Location', 'http://{up}/base/a', 'http://gate.test/a'),
    ('Location', '/base/a', '/a'),
    ('Location', '/base//other.test', '/.//other.test'),
    ('Link', '<http://{up}/base/a?p=1,2>; title="\\"</base/t>", <http://other.test/base>, </base/z>; rel=last',
     '<http://gate.test/a?p=1,2>; title="\\"</base/t>", <http://other.test/base>, </z>; rel=last'),
    ('Location', 'http://{up}/basement', None),
    ('Location', 'http://{up}0/base/a', None),
    ('Location', 'http://{up}@other.test/base/a', None),
    ('Location', 'sibling', None),
    ('X-Other', 'http://{up}/base/a', None),
])
def test_urls_that_name_the_upstream(gate, upstream, path, token, name, sent, expected):
    sent = sent.format(up=f'127.0.0.1:{upstream.port}')
    expected = (expected or sent).replace('gate.test', f'127.0.0.1:{gate.port}')
    upstream.always('/base' + path, answer(201, [(name, sent)]))
    first, replay = gate.post(path, token), gate.post(path, token)
    assert upstream.effects('/base' + path) == 1
    stored = gate.get(f'/.counterfoil/operations/{first.operation}/response')
    assert [response.one(name) for response in (first, replay, stored, gate.get(path))] == [expected] * 4


def test_only_a_trusted_proxy_names_the_public_address(gate, start_gate, upstream, path, token):
    trusting = start_gate(config=config(upstream.url + '/base', trusted_proxies=['127.0.0.1']))
    upstream.always('/base' + path, answer(201, [('Location', upstream.url + '/base/a')]))
    forwarded = {'X-Forwarded-Proto': 'https', 'X-Forwarded-Host': 'public.test'}
    assert gate.post(path, token, headers=forwarded).one('Location') == f'http://127.0.0.1:{gate.port}/a'
    assert trusting.post(path, token, headers=forwarded).one('Location') == 'https://public.test/a'
    assert trusting.post(path, token).one('Location') == f'http://127.0.0.1:{trusting.port}/a'


def test_url_is_kept_if_the_gateway_would_route_it_elsewhere(start_gate, upstream, token):
    second = upstream.url + '/second'
    gate = start_gate(config={'upstreams': {'default': {'url': upstream.url}, 'second': {'url': second}},
                              'actions': {'order': {'route': 'POST /orders', 'upstream': 'second'}}})
    upstream.plan('/second/orders', answer(201, [('Link', f'<{second}/orders>, <{second}/other>')]))
    assert gate.post('/orders', token).one('Link') == f'<http://127.0.0.1:{gate.port}/orders>, <{second}/other>'


def test_preserve_host_covers_every_upstream_request(start_gate, upstream, token):
    gate = start_gate(config=config({'url': upstream.url, 'preserve_host': True}, actions={
        'queued': {'route': 'POST /queued', 'dispatch': 'outbox'},
        'lost': {'route': 'POST /lost',
                 'probe': {'get': '/probe?key={token}', 'found': {'status': 200}, 'absent': {'status': 404}}}}))
    upstream.plan('/lost', drop())
    gate.get('/read')
    gate.post('/queued', token + '-queued')
    gate.post('/lost', token)
    gate.post('/lost', token)  # the retry triggers the probe
    for path in ('/read', '/queued', '/lost', '/probe'):
        upstream.wait_seen(path)
        assert upstream.last(path).all('Host') == [f'127.0.0.1:{gate.port}']


@pytest.mark.parametrize('method', ['POST', 'GET'])
def test_signed_headers_survive_or_the_request_is_rejected(start_gate, upstream, path, token, method):
    gate = start_gate(config=config({'url': upstream.url, 'preserve_host': True}))
    headers = {'Host': 'bucket.test:81', 'Accept-Encoding': 'identity', 'X-Request-Id': 'r', 'X-Amz-Date': '20260101'}

    def send(signed):
        signature = ('AWS4-HMAC-SHA256 Credential=AKID/20260101/us-east-1/s3/aws4_request, '
                     f'SignedHeaders={";".join(signed).lower()}, Signature=00')
        return gate.request(method, path, token=token, account=signature, headers=signed)

    assert_problem(send({**headers, 'X-Forwarded-For': '192.0.2.1'}), 400, 'signature-conflict', operation=False)
    assert (send(headers).status // 100, upstream.effects(path)) == (2, 1)
    assert {name: upstream.last(path).get(name) for name in headers} == headers
