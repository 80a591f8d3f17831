"""`*.example.test` in proxy.tunnel. The gateway's own proxy variables lead every tunnel to a local server."""
import json
import sys

import pytest

from harness.changes import reload
from harness.fleet import HOST
from harness.gate import command
from harness.upstream import behaviour

from .files import proxy_file

MODEL = 'eu.models.example.test'
CLIENTS = {
    'curl': ('curl', '-sS', f'http://{MODEL}/'),
    'node': ('node', '-e', f'fetch("http://{MODEL}/").then(r => r.text()).then(console.log)'),
    'python': (sys.executable, '-c', f'import http.client as h; c = h.HTTPConnection("{MODEL}"); '
                                     'c.request("GET", "/"); print(c.getresponse().read())'),
}


@pytest.fixture
def proxy(start, other):
    other.default = behaviour(lambda ex: ex.answer(200, body=b'' if ex.request.method == 'CONNECT' else b'relayed'))
    egress = {'http_proxy': other.url, 'https_proxy': other.url, 'no_proxy': '127.0.0.1'}
    return start(env=egress, tunnel=['"*.Example.test"', '"*.example.test:8443"'])


def test_wildcard_covers_subdomains_but_no_upstream(proxy, api, other):
    proxy.settings['upstreams']['hidden'] = {'url': 'https://hidden.example.test', 'proxy': other.url, 'hosts': [],
                                             'credential': 'hidden', 'accounts': 'all'}
    assert not reload(proxy.gate, proxy.settings)
    agent = proxy.agent()
    for authority in ['example.test:443', 'badexample.test:443', 'a.example.test.other.test:443', f'{MODEL}:22',
                      f'{HOST}:8443', 'hidden.example.test:443', 'HIDDEN.example.test.:80']:
        assert agent.refusal(authority).status == 403, authority
    assert agent.send() == 'obj_1' and api.effects() == 1 and not other.seen()
    for authority in 'a.example.test:443', f'{MODEL}:8443':
        assert agent.tunnel(authority).request('GET', '/').body == b'relayed'


@pytest.mark.parametrize('client', CLIENTS)
def test_run_sends_a_wildcards_hosts_to_the_gateway(proxy, shell, client):
    ran = shell.under(('--gateway', proxy.url), CLIENTS[client], {'COUNTERFOIL_KEY': proxy.agent().key['key']})
    assert 'relayed' in ran.stdout, ran.stderr


def test_other_wildcards_are_rejected(api, tmp_path):
    entries = ['*', '*.', '*example.test', 'a.*.test', '*.*.test', '*.0.0.1', '*.[::1]']
    (tmp_path / 'gate.yaml').write_text(json.dumps(proxy_file(api, tunnel=entries)))
    assert command('config', 'check', tmp_path / 'gate.yaml').stderr.count('which is not a host') == len(entries)
