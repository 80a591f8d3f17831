"""The guides to a central gateway, and the Compose example."""
import re

import pytest
import yaml

from harness.fleet import Proxy
from harness.gate import BINARY, ROOT, command
from harness.ports import reserve
from harness.walk import blocks, section, walk

HOST = 'api.shop.example'


@pytest.fixture
def read(sandbox, tmp_path):
    """Returns a page with this test's ports."""
    (tmp_path / 'counterfoil').symlink_to(BINARY)
    port = reserve()
    return lambda name: (ROOT / 'docs' / name).read_text().replace(':8082', f':{port}') \
        .replace(':9000', f':{sandbox.port}')


@pytest.mark.parametrize('scheme', ['http', 'https'])
def test_walk_through(start_gate, sandbox, read, tmp_path, scheme):
    # Shows that three attempts pay once, also over HTTPS with the operator's own CA.
    guide = read('guide/fleet.md')
    if scheme == 'https':
        guide = guide.replace(f'http://127.0.0.1:{sandbox.port}/v1', f'https://{HOST}/v1')
        guide = guide.replace('default: {url', f'default: {{hosts: [{HOST}], url')
    options = re.search(r'^counterfoil serve --config counterfoil.yaml (.*)', guide, re.M)[1].split()
    start_gate(config=blocks(guide, 'config')[0][1], options=options, data=tmp_path / 'counterfoil-data')
    if scheme == 'https':
        assert walk(section(guide, 'Deploy it'), str, tmp_path) == 1
    assert (walk(section(guide, 'Start an agent'), str, tmp_path), sandbox.kinds()['payments']) == (2, 1)


def test_stored_credential(start_gate, upstream):
    # Shows that an agent can neither pay twice with the credential, nor use it for another write.
    settings = yaml.safe_load((ROOT / 'examples/fleet/counterfoil.yaml').read_text())
    settings['upstreams']['tracker']['url'] = f'http://127.0.0.1:{reserve()}/mcp'
    settings['upstreams']['default'].update(url=upstream.url, hosts=['api.example.test'])
    settings['proxy'] = {'listen': f'127.0.0.1:{reserve()}'}
    gate = start_gate(config=yaml.safe_dump(settings))
    gate.operator('/api/secrets/shop_token', 'PUT', {'value': 'token-of-the-shop'})
    agent = Proxy(gate, settings).agent()
    assert [agent.send(path, invoice_id='A') for path in ('/payments', '/payments', '/tokens')] == [
        'obj_1', 'obj_1', 'undeclared']
    agent.send('/payments?invoice_id=B', invoice_id='A')
    assert [seen.get('Authorization') for seen in upstream.seen()] == ['Bearer token-of-the-shop']


@pytest.mark.parametrize('name', ['fleet/counterfoil.yaml', 'compose/gate.yaml'])
def test_example_has_no_warning(name):
    done = command('config', 'check', ROOT / 'examples' / name)
    assert (done.stdout + done.stderr).endswith('is valid\n'), done
