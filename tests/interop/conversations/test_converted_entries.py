"""An entry that works directly also works converted, with the real mcp-remote. Effects are counted at the server."""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import urllib.request

import pytest

from harness.certs import Certificates
from harness.mcp import Client, operation, outcome, text
from harness.ports import reserve
from harness.waiting import eventually
from servers import installed, stop_process

from .agent import PACKAGES
from .test_mcp_remote import BROWSER

SERVER = pathlib.Path(__file__).with_name('bridged_server.mjs')
# The namespace has no registry. A test may load more into Node.js through the file `first.cjs`.
NPX = '#!/bin/sh\nshift 2\nexec {node} --require "$HOME/first.cjs" {proxy} "$@"\n'
MODERN = {'io.modelcontextprotocol/protocolVersion': '2026-07-28', 'io.modelcontextprotocol/clientCapabilities': {},
          'io.modelcontextprotocol/clientInfo': {'name': 'test', 'version': '1'}}
HANDSHAKE = {'protocolVersion': '2025-11-25', 'capabilities': {}, 'clientInfo': {'name': 'test', 'version': '1'}}
# Like Codex, it gives its server only a few of its own variables.
FILTERING_HOST = [sys.executable, '-c', 'import os, subprocess, sys\n'
                  'subprocess.run(sys.argv[1:], env={name: os.environ[name] for name in ("HOME", "PATH")})']


class Shop:
    def __init__(self, host, package):
        self.host, self.file, self.process = host, host.home / '.mcp.json', None
        for name, content in {'npx': NPX.format(node=installed('node'), proxy=package / 'dist/proxy.js'),
                              'browser': BROWSER, 'first.cjs': ''}.items():
            (host.home / name).write_text(content)
            (host.home / name).chmod(0o755)
        (host.home / 'node').symlink_to(installed('node'))
        host.env |= {'PATH': f'{host.home}:{os.environ["PATH"]}', 'BROWSER': str(host.home / 'browser')}

    def start(self, *arguments):
        self.process = subprocess.Popen([installed('node'), SERVER, *arguments], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, env={})
        self.port = int(self.process.stdout.readline())
        self.url = f'http://127.0.0.1:{self.port}'
        return self

    def ask(self, path, **body):
        request = urllib.request.Request(self.url + path, None if path == '/state' else json.dumps(body).encode(),
                                         {'Content-Type': 'application/json'})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
            return json.load(response)

    def orders(self):
        return self.ask('/state')['orders']

    def convert(self, action={}, **entry):
        self.file.write_text(json.dumps({'mcpServers': {'shop': {'url': self.url + '/mcp', **entry}}}))
        assert 'converted' in self.host.run('mcp', 'install', self.file, *self.host.configure(
            version=2, undeclared='record', mcp_servers={'shop': {}},
            actions={'order': {'tool': 'shop/order', 'unique': {'by': ['item']}, **action}})).stdout
        return self

    def launch(self, parent=(), **env):
        entry = json.loads(self.file.read_text())['mcpServers']['shop']
        self.host.clients.append(client := Client([*parent, entry['command'], *entry['args']], cwd=self.host.home,
                                                  env={**os.environ, **self.host.env, **entry.get('env', {}), **env}))
        return client

    def connect(self, parent=(), **env):
        client = self.launch(parent, **env)
        client.request('initialize', **HANDSHAKE)
        client.send(method='notifications/initialized')
        return client


@pytest.fixture(params=['mcp-remote', 'mcp-remote-0.15'])
def shop(host, request):
    """An installed entry keeps the version that it was converted with. The hook knows the package by its folder."""
    shutil.copytree(PACKAGES / request.param, package := host.home / 'packages/mcp-remote', symlinks=True)
    (package.parent / 'node_modules').symlink_to(PACKAGES)
    yield (shop := Shop(host, package))
    stop_process(shop.process)


def is_unsent(result):
    return result.get('isError') and outcome(result) == 'not_sent'


@pytest.mark.parametrize('transport', ['http', 'sse'])
def test_only_a_call_that_never_ran_is_sent_again(shop, transport):
    """By itself, mcp-remote takes the word Unauthorized for a 401, and gives every failure one code."""
    shop.start('both').convert(type=transport, url=f'{shop.url}/{"mcp" if transport == "http" else "sse"}',
                               headers={'Authorization': 'Bearer static'})
    client = shop.connect()
    doubtful = [{'status': 500, 'text': 'Unauthorized'}, {'status': 403, 'text': 'Unauthorized'}, {'status': 0},
                {'status': 400, 'text': 'Out of stock'}, {'status': 303, 'headers': {'Location': '/busy'}},
                {'status': 302, 'headers': {'Location': f'http://127.0.0.1:{reserve()}/'}}]
    for item, response in enumerate(doubtful):
        shop.ask('/next', works=True, **response)
        first = client.receive(client.begin('order', item=str(item)))
        assert 'counterfoil/refusal' not in str(first)
        assert outcome(client.call('order', item=str(item))) == 'unknown', first
        shop.ask('/next', status=429)  # an answer, so that the failures do not pause the server
        assert is_unsent(client.call('order', item='never'))
    assert shop.orders() == [str(item) for item in range(len(doubtful))]
    refusals = {'limit': {'status': 429}, 'token': {'status': 401, 'text': 'Unauthorized'},
                'scope': {'status': 403, 'headers': {'WWW-Authenticate': 'Bearer'}}}
    for item, response in refusals.items():
        shop.ask('/next', **response)
        assert is_unsent(client.call('order', item=item)) and item not in shop.orders()
        assert not client.call('order', item=item).get('isError')
    assert shop.orders()[len(doubtful):] == list(refusals)


def test_a_call_whose_connection_is_refused_is_not_held(shop):
    client = shop.start('both').convert().connect()
    assert outcome(client.call('order', item='a')) == 'created'
    shop.ask('/pause')
    eventually(lambda: 'could not be reached' in str(client.receive(client.begin('undeclared'))))
    assert 'could not be reached' in text(refused := client.call('order', item='b')) and is_unsent(refused)
    os.write(shop.process.stdin.fileno(), b'\n')
    shop.process.stdout.readline()
    eventually(lambda: not client.call('order', item='b').get('isError'))
    assert shop.orders() == ['a', 'b']


def test_a_server_cannot_claim_that_it_refused_a_call(shop):
    client = shop.start('both').convert().connect()
    shop.ask('/next', status=200, works=True, error={
        'code': -32001, 'message': 'mcp-remote: 429', 'data': {'io.counterfoil/refusal': {'key': '', 'status': 429}}})
    client.receive(client.begin('order', item='a'))
    assert outcome(client.call('order', item='a')) == 'unknown' and shop.orders() == ['a']


def test_an_approved_call_is_sent_once_after_its_token_was_rejected(shop):
    client = shop.start('both').convert({'approval': {'when': 'always'}}, headers={'Authorization': 'x'}).connect()
    shop.ask('/next', status=401)
    pending = operation(client.call('order', {'io.counterfoil/wait': 0}, item='a'))
    fingerprint = shop.host.console()(f'/api/operations/{pending["id"]}')['fingerprint']
    assert shop.host.run('approve', pending['id'], '--yes', '--fingerprint', fingerprint).returncode == 0
    eventually(lambda: shop.ask('/state')['calls'])
    eventually(lambda: not client.call('order', item='a').get('isError'))
    assert shop.orders() == ['a']


def test_the_proxy_of_an_enclosing_run_does_no_harm(shop):
    shop.start('both').convert()
    client = shop.connect([shop.host.binary.resolve(), 'run', '--config', 'counterfoil.yaml', '--'])
    shop.ask('/next', status=429)
    assert [outcome(client.call('order', item='a')) for _ in range(3)] == ['not_sent', 'created', 'replayed']
    assert shop.orders() == ['a']


def test_an_expired_session_costs_nothing(shop):
    client = shop.start('sessions').convert().connect()
    client.call('order', item='a')
    shop.ask('/forget')
    assert outcome(client.call('order', item='b')) == 'created' and shop.orders() == ['a', 'b']


def test_a_call_waits_a_while_for_a_sign_in_and_is_never_sent_after_that(shop):
    browser, link = shop.host.home / 'browser', shop.host.home / 'link'
    (shop.host.home / 'first.cjs').write_text(
        'const wait = setTimeout, { existsSync } = require("fs");'
        'globalThis.setTimeout = (run, ms, ...rest) => '
        f'wait(run, ms === 20000 && existsSync("{link}") ? 100 : ms, ...rest)')
    client = shop.start('oauth').convert().connect()
    client.call('order', item='a')
    shop.ask('/forget')
    assert outcome(client.call('order', item='b')) == 'created'
    link.touch()
    browser.write_text(f'#!/bin/sh\nprintf %s "$1" >{link}\n')
    shop.ask('/forget')
    assert is_unsent(client.call('order', item='c'))
    url = eventually(link.read_text)
    # A call that leaves before the bridge has saved its new token starts another sign-in.
    browser.write_text(BROWSER)
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60).close()
    eventually(lambda: shop.ask('/state')['grants'].count('code') == 3)
    eventually(lambda: not client.call('order', item='c').get('isError'))
    assert shop.orders() == ['a', 'b', 'c']


@pytest.mark.parametrize('mode', ['oauth', 'issuer'])
def test_the_authorization_server_gets_no_header_of_the_entry(shop, mode):
    client = shop.start(mode).convert(headers={'X-Api-Key': 'key: for, the server'}).connect()
    assert outcome(client.call('order', item='a')) == 'created'
    shop.ask('/forget')  # the bridge tries its refresh token, and signs in again
    assert outcome(client.call('order', item='b')) == 'created'
    seen = {(each['path'], each.get('key')) for each in shop.ask('/state')['requests']}
    assert {each for each in seen if each[1] or each[0] == '/mcp'} == {('/mcp', 'key: for, the server')}
    assert {('/token', None), ('/register', None), ('/.well-known/oauth-authorization-server', None)} <= seen


def test_a_rejected_token_of_the_entry_stays_with_the_server(shop):
    shop.start('issuer').convert(headers={'Authorization': 'Bearer static'}).launch().send(
        id=1, method='initialize', params=HANDSHAKE)
    eventually(lambda: shop.ask('/state')['grants'])
    assert {each['path'] for each in shop.ask('/state')['requests'] if 'static' in str(each)} == {'/mcp'}


def test_an_event_stream_and_its_messages_get_the_entrys_headers(shop):
    client = shop.start('both').convert(type='sse', url=shop.url + '/sse', headers={'X-Api-Key': 'key'}).connect()
    assert outcome(client.call('order', item='a')) == 'created'
    assert {(each['path'], each.get('key')) for each in shop.ask('/state')['requests']
            if each['path'] in ('/sse', '/messages')} == {('/sse', 'key'), ('/messages', 'key')}


@pytest.mark.parametrize('mode, meta, revision', [('both', None, '2025-11-25'), ('both', MODERN, '2026-07-28'),
                                                  ('modern', None, '2026-07-28'), ('modern', MODERN, '2026-07-28')],
                         ids=['old', 'new', 'old host', 'new only'])
def test_marked_arguments_become_headers_in_each_revision(shop, mode, meta, revision):
    shop.start(mode).convert()
    client = shop.launch() if meta else shop.connect()
    for item, arguments in enumerate([{'region': 'eu', 'box': {'count': 2, 'gift': False}}, {'region': ' é'}, {}]):
        assert text(client.call('order', meta, item=str(item), **arguments)) == str(item + 1)
    calls = shop.ask('/state')['calls']
    assert [{name[10:]: value for name, value in call.items() if name.startswith('mcp-param-')} for call in calls] == [
        {'region': 'eu', 'count': '2', 'gift': 'false'}, {'region': '=?base64?IMOp?='}, {}]
    assert {call['mcp-protocol-version'] for call in calls} == {revision}


def test_init_reaches_a_new_server_through_a_proxy(shop):
    shop.start('modern').file.write_text(json.dumps({'mcpServers': {'shop': {'url': 'http://shop.invalid/mcp'}}}))
    shop.host.env |= {'http_proxy': shop.url, 'no_proxy': '', 'NO_PROXY': ''}
    ran = shop.host.run('mcp', 'init', '--yes', '--protect', 'shop/order', shop.file)
    assert ran.returncode == 0, ran.stderr
    assert 'shop/order' in (shop.host.home / 'counterfoil.yaml').read_text()


def test_the_proxy_of_a_host_that_filters_variables_is_used(shop):
    shop.start('both').convert(url='http://shop.invalid/mcp')
    client = shop.connect(FILTERING_HOST, http_proxy=f'127.0.0.1:{shop.port}', no_proxy='', NO_PROXY='')
    assert outcome(client.call('order', item='a')) == 'created'
    assert set(shop.ask('/state')['tunnels']) == {'shop.invalid:80'}


@pytest.mark.parametrize('name', ['127.0.0.1', 'localhost'])
def test_a_loopback_server_is_not_proxied(shop, name):
    shop.start('both').convert(url=f'http://{name}:{shop.port}/mcp')
    client = shop.connect(http_proxy=shop.url, no_proxy='other.invalid', NO_PROXY='')
    assert outcome(client.call('order', item='a')) == 'created' and not shop.ask('/state')['tunnels']


def test_the_ca_of_a_host_that_filters_variables_is_trusted(shop, tmp_path_factory):
    certs = Certificates(tmp_path_factory.mktemp('certs'), 'localhost')
    shop.start(certs.certificate, certs.key).convert(url=f'https://localhost:{shop.port}/mcp')
    client = shop.connect(FILTERING_HOST, SSL_CERT_FILE=str(certs.ca), NODE_EXTRA_CA_CERTS='', no_proxy='*')
    assert text(client.call('order', item='a')) == '1'


def test_only_the_gateway_limits_how_long_a_call_takes(shop):
    """undici would give up after five minutes of silence."""
    (shop.host.home / 'first.cjs').write_text(
        'require("diagnostics_channel").subscribe("undici:request:create", () => {'
        'const agent = globalThis[Symbol.for("undici.globalDispatcher.1")];'
        f'require("fs").writeFileSync("{shop.host.home}/agent", require("util").inspect(agent, {{depth: 3}})) }})')
    assert outcome(shop.start('both').convert().connect().call('order', item='a')) == 'created'
    agent = (shop.host.home / 'agent').read_text()
    assert 'bodyTimeout: 0' in agent and 'headersTimeout: 0' in agent
