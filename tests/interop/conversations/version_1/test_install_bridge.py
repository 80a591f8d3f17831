"""The entry that `mcp install` prints for a remote server works with the real mcp-remote."""
import json
import tomllib
from collections.abc import Iterator

import pytest

from harness.mcp import Host
from harness.upstream import Exchange, Upstream, answer, behaviour

from ..agent import PACKAGES
from .agent import Agent

RESULTS = {
    'initialize': {'protocolVersion': '2025-11-25', 'capabilities': {'tools': {}},
                   'serverInfo': {'name': 'mail', 'version': '1'}},
    'tools/list': {'tools': [{'name': 'send_mail', 'inputSchema': {'type': 'object'}}]},
    'tools/call': {'content': []},
}
HEADERS = {'Authorization': 'Bearer swordfish', 'X-Key': 'a "b"', 'X-Team': 'blue'}
FILES = {
    'remote.json': json.dumps({'mcpServers': {'mail': {'type': 'http', 'url': 'URL', 'headers': HEADERS}}}),
    'remote.toml': '''[mcp_servers.mail]
        url = "URL"
        bearer_token_env_var = "TOKEN"
        http_headers = {X-Key = 'a "b"'}
        env_http_headers = {X-Team = "TEAM"}''',
}


def serve(exchange: Exchange) -> None:
    message = json.loads(exchange.request.body or '{}')
    if 'id' not in message:
        exchange.answer(202 if message else 405)
        return
    response = {'jsonrpc': '2.0', 'id': message['id'], 'result': RESULTS.get(message['method'], {})}
    exchange.answer(200, [('Content-Type', 'application/json')], json.dumps(response).encode())


@pytest.fixture
def server() -> Iterator[Upstream]:
    upstream = Upstream()
    upstream.default = answer(404)
    upstream.always('/mcp', behaviour(serve))
    yield upstream
    upstream.stop()


@pytest.mark.parametrize('name', FILES)
def test_printed_entry_sends_the_headers(host: Host, server: Upstream, name: str) -> None:
    """The test fills in the placeholders, and starts the installed package in place of npx."""
    file = host.home / name
    file.write_text(FILES[name].replace('URL', server.url + '/mcp'))
    printed = host.run('mcp', 'install', file).stdout.partition('Nothing was changed')[0].split('\n', 2)[2]
    entry = tomllib.loads(printed) if name.endswith('.toml') else json.loads(printed)
    version = json.loads((PACKAGES / 'mcp-remote/package.json').read_text())['version']
    assert [entry['command'], *entry['args'][:2]] == ['npx', '-y', f'mcp-remote@{version}']
    env = {variable: HEADERS[value.strip('<>')] for variable, value in entry['env'].items()}
    env |= {variable: {'TOKEN': 'swordfish', 'TEAM': 'blue'}[variable] for variable in entry.get('env_vars', ())}
    agent = Agent(host)
    agent.install('mcp-remote/dist/proxy.js', *entry['args'][2:], **env)
    agent.lose_and_retry('send_mail', to='ann')
    [call] = [seen for seen in server.seen('/mcp') if b'tools/call' in seen.body]
    assert {header: call.get(header) for header in HEADERS} == HEADERS
