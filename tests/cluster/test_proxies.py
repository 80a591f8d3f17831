"""Gateways behind HAProxy, and databases behind PgBouncer."""
import json
import pathlib
import types

import pytest

from gateways import assert_shared
from harness.certs import Certificates
from harness.client import Connection
from harness.gate import ROOT
from harness.mcp import outcome
from harness.mcp_http import MODERN, HttpClient, Site
from harness.postgres import TOOL, run
from harness.waiting import eventually
from proxies import haproxy, pgbouncer

TLS_PROXY = """
global
    maxconn 20
listen console
    mode http
    timeout connect 5s
    timeout client 60s
    timeout server 60s
    bind "$LISTEN" ssl crt "$CERTIFICATE"
    http-request set-header X-Forwarded-Proto https
    server gateway "$ADMIN"
"""


def test_failover_behind_a_pgbouncer_on_each_server(cluster, own_server, standby, upstream):
    own_server.tool('sql', "ALTER SYSTEM SET synchronous_standby_names = '*'; SELECT pg_reload_conf()")
    eventually(lambda: own_server.tool('sql', 'SELECT sync_state FROM pg_stat_replication') == 'sync')
    with pgbouncer(own_server) as primary_port, pgbouncer(standby) as standby_port:
        def start(*ports):
            hosts = ','.join(f'127.0.0.1:{port}' for port in ports)
            return cluster.start(store=own_server.url.replace(f'127.0.0.1:{own_server.port}', hosts))

        # The standby's pooler goes on announcing a standby, and the primary's a primary.
        gateways = start(standby_port, primary_port), start(primary_port, standby_port)
        created = gateways[0].post('/before', 'before')
        own_server.tool('crash')
        run(TOOL, 'exec', 'pg_ctl', 'promote', '-D', standby.directory / 'data')
        for gateway in gateways:
            eventually(lambda: gateway.post('/before', 'before').body == created.body, 120)
            eventually(lambda: gateway.post('/after', 'after').status == 201, 120)
        assert_shared(start(standby_port), gateways[0], upstream)
        assert upstream.effects() == 3
        cluster.stop()


@pytest.mark.parametrize('store', ['sqlite', 'postgresql'])
@pytest.mark.parametrize('setting', ['trusted_proxies', 'console', None])
def test_console_sign_in_behind_a_proxy_that_ends_tls(cluster, tmp_path, store, setting):
    certs, origin = Certificates(tmp_path / 'certs'), 'https://console.example'
    (pem := tmp_path / 'proxy.pem').write_text(certs.certificate.read_text() + certs.key.read_text())
    (config := tmp_path / 'haproxy.cfg').write_text(TLS_PROXY)
    settings = {'trusted_proxies': ['127.0.0.1'], 'console': {'url': f'{origin}/'}}
    gateway = cluster.start(store=cluster.url if store == 'postgresql' else None,
                            **({setting: settings[setting]} if setting else {}))
    body = json.dumps({'key': (gateway.data / 'admin-token').read_text().strip()}).encode()

    with haproxy(config, CERTIFICATE=str(pem), ADMIN=f'127.0.0.1:{gateway.admin_port}') as port:
        def ask(method, headers, body=None):
            with Connection(port, tls=certs.client()) as connection:
                return connection.request(method, '/api/session', {
                    'Host': 'console.example', 'Content-Type': 'application/json', **headers}, body)

        for other in ('https://other.example', f'{origin}.other.example', f'{origin}:8443', 'null'):
            assert ask('POST', {'Origin': other}, body).status == 403
        response = ask('POST', {'Origin': origin}, body)
        assert response.status == (201 if setting else 403)
        if setting:
            cookie, *attributes = response.get('Set-Cookie').split('; ')
            assert 'Secure' in attributes and ask('GET', {'Cookie': cookie}).json()['role'] == 'operator'
    direct = gateway.admin('/api/session', 'POST', {
        'Origin': f'http://127.0.0.1:{gateway.admin_port}', 'Host': f'127.0.0.1:{gateway.admin_port}',
        'Content-Type': 'application/json'}.items(), body)
    assert direct.status == 201 and 'Secure' not in direct.get('Set-Cookie')


@pytest.fixture
def site(tmp_path):
    site = Site(tmp_path)
    yield site
    site.stop()


def shared(cluster):
    return {name: cluster.settings[name] for name in ('store', 'master_key')}


def has_established_connection(gateway):
    sockets = map(str.split, pathlib.Path(f'/proc/{gateway.pid}/net/tcp').read_text().splitlines())
    return any(local.endswith(f':{gateway.port:04X}') and state == '01' for _, local, _, state, *_ in sockets)


def test_the_example_haproxy_lets_a_lost_mcp_result_replay(cluster, site):
    # At its stop, the gateway waits up to drain_timeout for a balancer that is gone by then.
    gateway = site.start(**shared(cluster), threads=1, limits={'drain_timeout': '2s'}).gate
    variables = {f'{name}{n}': value for n in (1, 2, 3) for name, value in (
        ('GATEWAY', f'127.0.0.1:{gateway.port}'), ('ADMIN_PORT', str(gateway.admin_port)))}
    with haproxy(ROOT / 'examples' / 'cluster' / 'haproxy.cfg', **variables) as port:
        client = HttpClient(types.SimpleNamespace(port=port), 'child', MODERN)
        lost = client.begin(hold=1)
        eventually(site.effects)
        lost.close()
        eventually(lambda: not has_established_connection(gateway))
        site.release()
        eventually(lambda: site.operations()[0]['state'] == 'completed')
        assert outcome(client.call(hold=1)) == 'replayed' and site.effects() == 1


def test_a_dead_gateways_runs_are_interrupted_everywhere(cluster, site):
    def states(gateway):
        return [run['state'] for run in gateway.operator('/api/runs').json()['runs']]

    other = cluster.start()
    site.start(**shared(cluster), store_lease='4s').client().call(a=1)
    eventually(lambda: states(other) == ['open'])
    assert states(site.gate) == ['open']
    site.gate.kill9()
    eventually(lambda: states(other) == ['interrupted'])
    site.gate.restart()
    site.client().call(a=2)
    eventually(lambda: states(other) == states(site.gate) == ['open', 'interrupted'])
