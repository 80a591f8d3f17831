"""`mcp init` alone protects real local and remote servers, with the real mcp-remote and the official SDK as host."""
import json
import os
import pty
import re
import select
import subprocess
import urllib.request

import pytest

from harness.clock import Clock
from harness.gate import BINARY
from harness.mcp import Client, outcome
from harness.upstream import Hold, answer, held
from harness.waiting import eventually
from servers import installed, stop_process
from test_mcp_init import CREATED, HERE, HOSTS_OWN, ISSUES, REQUEST_TIMEOUT, entry

from .agent import PACKAGES
from .test_mcp_remote import SERVER, Remote

# The namespace has no registry, so this starts the installed package if it is the one that is asked for.
NPX = '#!/bin/sh\n[ "$1 $2" = "-y mcp-remote@{version}" ] && shift 2 && exec {node} {proxy} "$@"\n'


class Terminal:
    def __init__(self, host, *arguments):
        self.keyboard, terminal = pty.openpty()
        self.process = subprocess.Popen([BINARY.resolve(), *arguments], cwd=host.home, env={**os.environ, **host.env},
                                        stdin=terminal, stdout=terminal, stderr=terminal)
        self.screen = ''
        os.close(terminal)

    def expect(self, pattern):
        while not (match := re.search(pattern, self.screen)):
            assert select.select([self.keyboard], [], [], 90)[0], self.screen
            self.screen += os.read(self.keyboard, 65536).decode()
        return match

    def answer(self, question, line):
        self.expect(question)
        os.write(self.keyboard, f'{line}\n'.encode())


@pytest.fixture
def shops(host):
    version = json.loads((PACKAGES / 'mcp-remote/package.json').read_text())['version']
    npx = host.home / 'npx'
    npx.write_text(NPX.format(version=version, node=installed('node'), proxy=PACKAGES / 'mcp-remote/dist/proxy.js'))
    npx.chmod(0o755)
    (host.home / 'node').symlink_to(installed('node'))
    host.env |= {**dict.fromkeys(HOSTS_OWN, ''), 'PATH': f'{host.home}:{os.environ["PATH"]}', 'BROWSER': 'true'}
    shops = {mode: Remote(mode, SERVER.with_name('shop_server.mjs')) for mode in ('token', 'oauth', 'refusing')}
    yield shops
    for shop in shops.values():
        stop_process(shop.process)


def set_up(host):
    init = Terminal(host, 'mcp', 'init')
    try:
        init.answer('needs Node.js(?s:.*)Which of them', '1-2')
        init.answer(r'start 4 servers\?', 'y')
        link = init.expect(r'open this link.*\n(http\S+)\r\n')[1]
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(link, timeout=60).close()
        init.answer(r'The gitlab profile(?s:.*)Use it\?', 'n')
        init.expect('Which must not run twice')
        numbers = {tool: number for number, tool in re.findall(r'(\d+)  (\w+/\w+)', init.screen)}
        assert 'files/move_file' in numbers and 'files/read_file' not in numbers
        init.answer('twice', ' '.join(numbers[tool] for tool in (
            'gitlab/create_issue', 'files/move_file', 'token/order', 'oauth/order')))
        init.answer('approval', '')
        init.answer(r'Install it in 1 file\?', 'y')
        init.expect('4 of 4 servers protected')
        assert init.process.wait(60) == 0 and 'swordfish' not in init.screen
    finally:
        stop_process(init.process)
        os.close(init.keyboard)
    [name] = re.findall(r'^data: \$\{HOME\}/(.*)', (host.home / 'counterfoil.yaml').read_text(), re.M)
    host.data = host.home / name


def converse(host, clock, call, fail, wait, release, count):
    """Returns the replay that the host gets four minutes after a call timed out."""
    def time_out(item):
        before = count()
        wait()
        assert call(item, timeout=2000)['thrown'] == REQUEST_TIMEOUT
        eventually(lambda: count() == before + 1)
        release()
        eventually(lambda: not json.loads(host.run('op', 'list', '--state', 'running', '--json').stdout)['operations'])

    time_out('a')
    assert outcome(call('a')) == 'replayed' and count() == 1
    assert [outcome(call('a')) for _ in range(2)] == ['possible-repeat', 'created'] and count() == 2
    for item in 'b', 'c':
        fail()
        failed = call(item)
        assert failed.get('isError') or 'thrown' in failed
    assert [outcome(call('b')) for _ in range(2)] == ['possible-repeat', 'created'] and count() == 3
    time_out('d')
    clock.advance(240)
    old = call('d')
    assert '4 minutes ago' in old['content'][0]['text'] and count() == 4
    assert [outcome(call('d')) for _ in range(2)][-1] == 'created' and count() == 5
    return old


def test_two_local_and_two_remote_servers(host, shops, upstream, tmp_path_factory):
    file, holds = host.home / '.mcp.json', []
    file.write_text(original := json.dumps({'mcpServers': {
        'gitlab': entry('gitlab', GITLAB_API_URL=upstream.url, GITLAB_PERSONAL_ACCESS_TOKEN='mock-token'),
        'files': entry('filesystem', str(host.home)),
        'token': {'type': 'http', 'url': shops['token'].url + '/mcp',
                  'headers': {'Authorization': 'Bearer swordfish', 'X-Shop': 'test'}},
        'oauth': {'type': 'http', 'url': shops['oauth'].url + '/mcp#no-secret'}}}, indent=2))
    set_up(host)
    host.use(clock := Clock(tmp_path_factory.mktemp('clock')))
    host.clients.append(assistant := Client([installed('node'), HERE / 'assistant_host.mjs', file],
                                            cwd=host.home, env={**os.environ, **host.env}))
    assert assistant.lines.get(timeout=120) == b'ready\n'

    upstream.always(ISSUES, CREATED)
    converse(host, clock,
             lambda item, **more: assistant.request('gitlab/create_issue', input={'project_id': '1', 'title': item},
                                                    **more),
             lambda: upstream.plan(ISSUES, answer(422, works=False)),
             lambda: holds.append(Hold()) or upstream.plan(ISSUES, held(holds[-1], CREATED)),
             lambda: holds[-1].release(), lambda: upstream.effects(ISSUES))
    old = {name: converse(host, clock,
                          lambda item, **more: assistant.request(f'{name}/order', input={'item': item}, **more),
                          lambda: shops[name].ask('/next/fail', b''), lambda: shops[name].ask('/next/wait', b''),
                          lambda: shops[name].ask('/release', b''), lambda: len(shops[name].ask('/state')['orders']))
           for name in ('token', 'oauth')}
    assert old['token']['structuredContent']['counterfoil_notice'].startswith('This write was completed once')
    assert not old['token'].get('isError')
    assert old['oauth']['content'][0]['text'].startswith('This write was already made')  # its schema is closed
    assert shops['token'].ask('/state')['orders'][0] == ['a', 'test']
    assert shops['oauth'].ask('/state')['grants'] == ['code']

    assert 'op resolve' not in host.run('status').stdout
    assert not json.loads(host.run('op', 'list', '--needs-operator', '--json').stdout)['operations']
    assistant.close()
    assert host.run('mcp', 'uninstall', '--yes').returncode == 0 and file.read_text() == original


def test_two_entries_for_one_url_sign_in_separately(host, shops):
    shop, file = shops['oauth'], host.home / '.mcp.json'
    file.write_text(json.dumps({'mcpServers': dict.fromkeys(['work', 'personal'], {'url': shop.url + '/mcp'})}))
    init = Terminal(host, 'mcp', 'init', '--yes', '--protect', 'work/order', '--protect', 'personal/order')
    try:
        for _ in range(2):
            link = init.expect(r'open this link.*\n(http\S+)\r\n')
            init.screen = init.screen[link.end():]
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(link[1], timeout=60).close()
        assert init.process.wait(60) == 0
    finally:
        stop_process(init.process)
        os.close(init.keyboard)
    [name] = re.findall(r'^data: \$\{HOME\}/(.*)', (host.home / 'counterfoil.yaml').read_text(), re.M)
    host.data = host.home / name
    assert host.run('mcp', 'install', '--config', host.home / 'counterfoil.yaml', file).returncode == 0
    host.clients.append(assistant := Client([installed('node'), HERE / 'assistant_host.mjs', file],
                                            cwd=host.home, env={**os.environ, **host.env}))
    assert assistant.lines.get(timeout=120) == b'ready\n'
    for server in 'work', 'personal':
        assert outcome(assistant.request(f'{server}/order', input={'item': server})) == 'created'
    tokens = {json.loads(each.read_text())['access_token'] for each in host.home.glob('.mcp-auth/**/*_tokens.json')}
    assert shop.ask('/state')['grants'] == ['code', 'code'] and len(tokens) == 2


def test_a_call_whose_stream_is_lost_fails_at_once_and_can_be_repeated(host, shops):
    """By itself, mcp-remote never answers it, and the gateway would hold the repeat for ten minutes."""
    shop, file = shops['token'], host.home / '.mcp.json'
    file.write_text(json.dumps({'mcpServers': {'shop': {
        'url': shop.url + '/mcp', 'headers': {'Authorization': 'Bearer swordfish'}}}}))
    host.run('mcp', 'install', file, *host.configure(version=2, mcp_servers={'shop': {}}, actions={
        'order': {'tool': 'shop/order', 'unique': {'per': 'content', 'hold': '0s'}}}))
    host.clients.append(assistant := Client([installed('node'), HERE / 'assistant_host.mjs', file],
                                            cwd=host.home, env={**os.environ, **host.env}))
    assert assistant.lines.get(timeout=120) == b'ready\n'
    shop.ask('/next/wait', b'')
    assert assistant.request('shop/order', input={'item': 'a'}, timeout=2000)['thrown'] == REQUEST_TIMEOUT
    eventually(lambda: shop.ask('/state')['orders'])
    shop.ask('/cut', b'')
    eventually(lambda: json.loads(host.run('op', 'list', '--state', 'unknown', '--json').stdout)['operations'])
    assert 'op resolve' not in host.run('status').stdout
    assert [outcome(assistant.request('shop/order', input={'item': 'a'})) for _ in range(2)] == [
        'possible-repeat', 'created']
    assert len(shop.ask('/state')['orders']) == 2


@pytest.mark.parametrize('shop, error', [('oauth', 'it needs a sign-in'), ('refusing', 'refused mcp-remote'),
                                         ('token', 'offers no sign-in; check its token')])
def test_a_script_that_cannot_reach_a_server_changes_nothing(host, shops, shop, error):
    file = host.home / '.mcp.json'
    file.write_text(original := json.dumps({'mcpServers': {'shop': {'url': shops[shop].url + '/mcp'}}}))
    ran = subprocess.run([BINARY.resolve(), 'mcp', 'init', '--yes', '--protect', 'shop/order'], cwd=host.home, input='',
                         env={**os.environ, **host.env}, capture_output=True, text=True, timeout=100)
    assert ran.returncode == 1 and error in ran.stderr
    assert file.read_text() == original and not (host.home / 'counterfoil.yaml').exists()
