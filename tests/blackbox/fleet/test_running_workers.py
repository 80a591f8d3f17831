"""Workers under `run --gateway` follow the gateway's new upstreams and CAs."""
import pathlib
import sys

import pytest

from harness.certs import Certificates
from harness.changes import reload
from harness.fleet import HOST
from harness.gate import command, drain
from harness.run import read_head
from harness.upstream import Upstream
from harness.waiting import eventually

BILL = {'route': 'POST /bill', 'unique': {'by': ['invoice']}}
# Each worker posts to every URL on its input, on a new connection, and prints the status.
NODE = '''require('readline').createInterface({input: process.stdin}).on('line', (url) =>
  require(url.split(':')[0]).request(url, {method: 'POST', agent: false}, (r) => console.log(r.resume().statusCode))
    .on('error', (error) => console.log(error.code)).end())'''
PYTHON = '''import ssl, sys, urllib.request
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
for url in sys.stdin:
    print(urllib.request.urlopen(url, b'', context=context).status, flush=True)'''
CURL = 'while read -r url; do curl -s -o /dev/null -w "%{http_code}\\n" -X POST "$url"; done'


def commands():
    confined = ('node', '--permission', '--allow-net', '-e', NODE)
    spawn = 'child_process.spawnSync("node", process.argv.slice(2), {stdio: "inherit"})'
    return {'node': ('node', '-e', NODE), 'confined': confined, 'child': ('node', '-e', spawn, *confined),
            'python': (sys.executable, '-c', PYTHON), 'curl': ('sh', '-c', CURL)}


class Worker:
    def __init__(self, shell, proxy, name, words, env=None):
        self.name, self.messages = name, []
        self.process = shell.start(('--gateway', proxy.url), words, env)
        drain(self.process.stderr.buffer, self.messages)

    def bill(self, origin):
        print(f'{origin}/bill?invoice={self.name}', file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def wait_for(self, text):
        return eventually(lambda: [line for line in self.messages if text in line])[0]


@pytest.fixture
def proxy(start, api, shell):
    proxy = start(version=2, actions={'bill': BILL}, default={'hosts': [HOST, f'127.0.0.1:{api.port}']})
    shell.variables['COUNTERFOIL_KEY'] = proxy.gate.key('shop', 'bot')['key']
    yield proxy
    for process in shell.processes:
        if process.stdin:
            process.stdin.close()


def add_upstream(proxy, **upstream):
    assert not reload(proxy.gate, proxy.settings | {
        'upstreams': proxy.settings['upstreams'] | {'second': upstream},
        'actions': {'bill': BILL, 'second': BILL | {'upstream': 'second'}}})


def test_new_upstream_and_ca_reach_every_client(proxy, api, other, shell):
    """No worker was given the new CA in advance."""
    workers = [Worker(shell, proxy, *each) for each in commands().items()]
    assert {worker.bill(f'https://{HOST}') for worker in workers} == {'201'}
    add_upstream(proxy, url=other.url, hosts=['second.test', f'127.0.0.1:{other.port}'])
    assert command('secret', 'rm', 'proxy-ca', '--data', proxy.gate.data).returncode == 0
    for worker in workers:
        assert 'already open stay direct. ' in worker.wait_for('new connections to second.test. ')
        worker.wait_for('new CA')
        for origin in other.url, other.url, 'https://second.test', f'https://{HOST}':
            assert worker.bill(origin) == '201', (worker.name, origin)
    assert api.effects() == other.effects() == len(workers)


def test_node_trusts_the_next_ca_at_once(proxy, api, shell, tmp_path):
    certs = Certificates(tmp_path / 'next')
    worker = Worker(shell, proxy, 'node', ('node', '-e', NODE), {'NODE_EXTRA_CA_CERTS': certs.ca})
    assert worker.bill(f'https://{HOST}') == '201'
    command('secret', 'set', 'proxy-ca', '--data', proxy.gate.data,
            stdin=certs.ca.read_text() + certs.ca.with_suffix('.key').read_text())
    eventually(lambda: proxy.ca() == certs.ca.read_text())
    assert worker.bill(f'https://{HOST}') == '201' and api.effects() == 1


def test_node_keeps_its_default_roots_for_a_tunnel(proxy, shell, tmp_path, request):
    certs = Certificates(tmp_path / 'model')
    model = Upstream(certs.server())
    request.addfinalizer(model.stop)
    proxy.settings['proxy']['tunnel'] = [f'localhost:{model.port}']
    assert not reload(proxy.gate, proxy.settings)
    worker = Worker(shell, proxy, 'node', ('env', f'SSL_CERT_FILE={certs.ca}', 'node', '--use-openssl-ca', '-e', NODE))
    assert worker.bill(model.url) == '201'


def test_open_connection_stays_and_no_host_is_lost(proxy, other, shell):
    """Neither to a gateway without that host nor to an outage. The hooks' file comes back after each poll."""
    run = shell.open('--gateway', proxy.url, env={'NO_PROXY': 'later.test'})
    updates = pathlib.Path(run.env['COUNTERFOIL_HOOK'].split()[3] + '.updates')
    with run.tunnel(f'127.0.0.1:{other.port}') as direct:
        add_upstream(proxy, url=other.url, hosts=[f'later.test:{other.port}'])
        eventually(updates.exists)
        direct.sendall(b'GET / HTTP/1.1\r\nHost: x\r\n\r\n')
        assert read_head(direct).startswith(b'HTTP/1.1 200')
    for change in lambda: reload(proxy.gate, proxy.settings), proxy.gate.kill9:
        assert not change()
        updates.unlink()
        eventually(updates.exists)
        assert f'127.0.0.1:{other.port}' in updates.read_text()
        assert run.curl('-X', 'POST', f'{other.url}/bill?invoice=1')[0] == 0
    [exempt] = [line for line in shell.finish(run.process, '\n').stderr.splitlines() if 'NO_PROXY covers' in line]
    assert f'later.test:{other.port}' in exempt and not other.effects('/bill') and not updates.exists()
