"""Wrapping mcp-remote protects servers that need an OAuth sign-in or speak only HTTP+SSE."""
import json
import pathlib
import subprocess
import urllib.request

import pytest

from servers import installed, stop_process

from .agent import Agent

PROXY = 'mcp-remote/dist/proxy.js'
SERVER = pathlib.Path(__file__).with_name('remote_server.mjs')
# For a second sign-in, mcp-remote opens the browser before it listens for the redirect.
BROWSER = '#!/bin/sh\nexec curl --silent --fail --location -m 60 --retry 5 --retry-connrefused "$1" >/dev/null\n'


class Remote:
    def __init__(self, mode, server=SERVER):
        self.process = subprocess.Popen([installed('node'), server, mode], stdout=subprocess.PIPE, env={})
        self.url = f'http://127.0.0.1:{int(self.process.stdout.readline())}'

    def ask(self, path, body=None):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(self.url + path, body, 60) as response:
            return json.load(response)


@pytest.fixture
def remote(request):
    remote = Remote(request.param)
    yield remote
    stop_process(remote.process)


@pytest.mark.parametrize('remote', ['sse'], indirect=True)
def test_http_and_sse(host, remote):
    agent = Agent(host)
    agent.install(PROXY, remote.url + '/sse', '--transport', 'sse-only', writes=['send_mail'])
    agent.lose_and_retry('send_mail', to='ann')
    agent.call('send_mail', to='bob')
    agent.repeat('send_mail', to='bob')
    assert remote.ask('/state')['sent'] == ['ann', 'bob', 'bob']


def sign_in(agent, remote, *options):
    browser = agent.host.home / 'browser'
    browser.write_text(BROWSER)
    browser.chmod(0o755)
    agent.install(PROXY, remote.url + '/mcp', writes=['send_mail'], options=options, BROWSER=str(browser))
    return agent


@pytest.mark.parametrize('remote', ['oauth'], indirect=True)
def test_oauth_sign_in_and_refresh(host, remote):
    agent = sign_in(Agent(host), remote)
    agent.lose_and_retry('send_mail', to='ann')
    remote.ask('/expire', b'')
    agent.lose_and_retry('send_mail', 'exit', to='bob')
    assert remote.ask('/state') == {'sent': ['ann', 'bob'], 'grants': ['code', 'refresh']}
