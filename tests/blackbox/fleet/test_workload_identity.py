"""JWTs as the proxy's password."""
import json
import time
import types

import pytest

from harness.changes import reload
from harness.fleet import HOST, Agent, Proxy
from harness.gate import command
from harness.ports import reserve
from harness.remote_mcp import RemoteClient, RemoteServer
from harness.tokens import NAME, Issuer, accounts
from harness.upstream import Hold, answer, held, raw
from harness.waiting import WAIT_SECONDS
from harness.workloads import replace, share_a_gateway

from .files import ACTIONS, PER_TASK, proxy_file

BILL = {'bill': ACTIONS['bill']}


@pytest.fixture
def issuer(tmp_path):
    issuer = Issuer(tmp_path / 'issuer')
    issuer.add('first')
    (issuer.folder / 'jwks.json').write_text(issuer.jwks())
    return issuer


def trust(issuer, **more):
    return accounts(**{'jwks': str(issuer.folder / 'jwks.json'), 'require': {'org': ['acme']}, **more})


def job(proxy, token, task=None):
    return Agent(proxy, {'key': token}, task)


def test_two_teams_share_a_gateway(issuer, tmp_path):
    def token_for(namespace):
        return issuer.token(aud=['counterfoil'], sub=f'system:serviceaccount:{namespace}:agent',
                            **{'kubernetes.io': {'namespace': namespace}})
    share_a_gateway(tmp_path, 2, {'jwks': str(issuer.folder / 'jwks.json'), 'issuer': NAME}, token_for)


def test_every_required_claim_must_match_on_both_listeners(start, api, issuer):
    required = {'/kubernetes.io/namespace': ['a', 'b'], 'groups': ['ci'], 'owner_id': [42], 'protected': [True]}
    good = {'kubernetes.io': {'namespace': 'b'}, 'groups': ['all', 'ci'], 'owner_id': 42, 'protected': True}
    proxy = start(actions=BILL, accounts=trust(issuer, require=required))
    for change in [{'kubernetes.io': {'namespace': 'B'}}, {'kubernetes.io': 'b'}, {'groups': []}, {'groups': None},
                   {'groups': {'ci': 'ci'}}, {'owner_id': 420}, {'protected': False}, {'aud': 'other'}, {'exp': 1}]:
        token = issuer.token(**{**good, **change})
        refusal = job(proxy, token).refusal()
        assert refusal.status in (407, 429) and b'The JWT was rejected' in refusal.body
        assert proxy.gate.get('/', account='Bearer ' + token).status in (401, 429)
    assert proxy.agent().refusal().status in (407, 429) and not api.seen()
    assert job(proxy, issuer.token(**good)).send('/bill') == 'obj_1'
    assert proxy.gate.get('/', account=issuer.bearer(**{**good, 'owner_id': '42'})).status < 300


def test_file_must_pin_a_claim(api, issuer, tmp_path):
    for required, text in [(None, 'needs accounts.jwt.require'), ({}, 'needs accounts.jwt.require'),
                           ({'aud': ['x']}, 'needs accounts.jwt.require'), ({'org': []}, 'invalid entry'),
                           ({'org': ['']}, 'invalid entry'), ({'org': 'acme'}, 'invalid entry'),
                           ({'sub': ['repo:acme/*']}, 'exact values'), ({'/a~': ['x']}, 'invalid entry')]:
        settings = proxy_file(api, accounts=trust(issuer, require=required))
        if required is None:
            del settings['accounts']['jwt']['require']
        (tmp_path / 'gate.yaml').write_text(json.dumps(settings))
        done = command('config', 'check', tmp_path / 'gate.yaml')
        assert done.returncode and text in done.stderr, done


def test_authorization_is_the_upstreams_and_not_the_identity(start, api, issuer):
    # Shows that the header selects no account, and that another user of the API gets no replay.
    proxy = start(actions=BILL, accounts=trust(issuer))
    ann, bob = ({'Authorization': issuer.bearer(iss='https://api.test', org='other', sub=name)}
                for name in ('ann', 'bob'))
    assert [job(proxy, issuer.token()).send('/bill', ann) for _ in range(2)] == ['obj_1'] * 2
    assert api.last('/bill').get('Authorization') == ann['Authorization']
    assert job(proxy, issuer.token()).send('/bill', bob) != 'obj_1'
    assert {each['account'] for each in proxy.gate.operator('/api/operations').json()['operations']} == {'acme'}


def test_expiry_ends_only_that_tokens_connections(start, api, other, issuer, clock):
    tunnel, hold = f'127.0.0.1:{other.port}', Hold()
    proxy = start(env=clock.env, accounts=trust(issuer, tolerance='1m'), tunnel=[tunnel], default={'timeout': '10m'},
                  actions=PER_TASK, limits={'idle_timeout': '10m', 'websocket_idle_timeout': '10m'})
    old = job(proxy, issuer.token(exp=int(time.time()) + 60), 't')
    new = Agent(proxy, {'key': issuer.token()}, 't', old.attempt)
    api.plan('/pay', held(hold))
    ending = [old.begin(), old.connect(), old.tunnel(HOST + ':443'), old.tunnel(tunnel)]
    busy, renewed = old.connect(), new.connect()
    assert all(each.request('GET', '/').get('Connection') != 'close' for each in (busy, renewed))
    hold.wait_entered()
    clock.advance(60)
    assert busy.request('GET', '/').get('Connection') == 'close'
    clock.advance(60)
    assert all(each.is_closed_within(WAIT_SECONDS) for each in ending) and old.refusal().status == 407
    assert renewed.request('GET', '/').status < 300
    hold.release()
    assert new.restart().send().startswith('obj_') and api.effects('/pay') == 1


def test_run_outlives_its_first_long_token(start, api, issuer, shell, clock):
    proxy, file = start(env=clock.env, actions=BILL, accounts=trust(issuer)), shell.home / 'token'
    replace(file, issuer.token(exp=int(time.time()) + 60, padding='x' * 11_900) + '\n')
    run = shell.open('--gateway', proxy.url, env={'COUNTERFOIL_KEY_FILE': str(file)})

    def bill(invoice, *options):
        return run.curl('-d', f'invoice={invoice}', *options or [f'https://{HOST}/bill'])[1]

    file.write_text('')
    assert 'obj_1' in bill('A')
    clock.advance(100)
    assert bill('B') == ''
    replace(file, issuer.token(padding='x' * 11_900))
    assert 'obj_1' in bill('A')
    assert 'obj_2' in bill('B', '--request-target', f'https://{HOST}/bill', f'http://{HOST}/bill')
    assert '3 writes, 1 replayed' in run.end() and api.effects() == 2


def test_key_file_takes_an_api_key_and_reports_mistakes(start, shell):
    proxy, file = start(), shell.home / 'key'
    key = proxy.agent().key['key']
    for content, path, status, text in [('', 'absent', 2, 'No such file'), ('junk', file, 2, 'has no API key'),
                                        ('', key, 2, 'must name a file'), (key + '\r\n', file, 0, '')]:
        file.write_text(content)
        ran = shell.under(('--gateway', proxy.url), ('env',),
                          {'COUNTERFOIL_KEY_FILE': str(path), 'COUNTERFOIL_KEY': 'old'})
        assert ran.returncode == status and text in ran.stderr
        assert key not in ran.stderr and 'COUNTERFOIL_KEY' not in ran.stdout


def test_new_signing_key_works_at_its_first_use(start, other, issuer):
    other.always('/jwks', answer(200, body=issuer.jwks().encode()))
    proxy = start(accounts=trust(issuer, jwks=other.url + '/jwks'))
    assert job(proxy, issuer.token()).send('/bill') == 'obj_1'
    issuer.add('second')
    assert job(proxy, issuer.token()).refusal().status == 407
    other.always('/jwks', answer(200, body=issuer.jwks().encode()))
    assert proxy.get('/.counterfoil/run', job(proxy, issuer.token()).lines).status == 200


def test_reload_applies_to_an_open_connection(start, api, issuer):
    proxy = start(accounts=trust(issuer))
    connection = job(proxy, issuer.token()).connect()
    assert not reload(proxy.gate, {**proxy.settings, 'accounts': trust(issuer, require={'org': ['other']})})
    assert job(proxy, issuer.token(org='other')).send() == 'obj_1'
    assert connection.request('GET', '/').status == 401 and len(api.seen()) == 1


def test_stricter_claims_close_only_that_teams_streams(start, api, other, issuer):
    # Shows it for a tunnel, and for an event stream on each listener.
    tunnel = f'127.0.0.1:{other.port}'
    proxy = start(accounts=trust(issuer, require={'org': ['acme', 'other']}), tunnel=[tunnel],
                  default={'timeout': '10m'})
    api.always('/events', raw(b'HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n', close=False))

    def open_streams(token):
        streams = [job(proxy, token).connect(), proxy.gate.connect()]
        for each in streams:
            each.send_request('GET', '/events', [('Authorization', 'Bearer ' + token)])
            assert each.read_response('HEAD').status == 200
        return [*streams, job(proxy, token).tunnel(tunnel)]

    kept, ending = open_streams(issuer.token()), open_streams(issuer.token(org='other'))
    proxy.gate.reload({**proxy.settings, 'accounts': trust(issuer)})
    assert all(each.is_closed_within(WAIT_SECONDS) for each in ending)
    assert not any(each.is_closed_within(0.05) for each in kept)
    api.hang_up_all()


def test_tool_call_is_replayed_under_a_new_token(request, start_gate, issuer):
    server = RemoteServer()
    request.addfinalizer(server.stop)
    settings = {'version': 2, 'proxy': {'listen': f'127.0.0.1:{reserve()}'}, 'accounts': trust(issuer),
                'upstreams': {'tracker': {'url': server.url + '/mcp', 'hosts': [server.host]}},
                'mcp_servers': {'tracker': {'upstream': 'tracker'}},
                'actions': {'create': {'tool': 'tracker/create_issue', 'unique': {'by': ['title']}}}}
    proxy = Proxy(start_gate(config=settings), settings)
    for _ in range(2):
        route = types.SimpleNamespace(port=proxy.port, authorization=job(proxy, issuer.token()).lines[0][1])
        client = RemoteClient(route, server)
        client.connect()
        assert not client.call().get('isError')
    assert len(server.received('tools/call')) == 1
