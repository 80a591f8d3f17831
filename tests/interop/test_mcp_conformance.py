"""The official conformance suite: what passes directly passes through the gateway."""
import functools
import json
import pathlib
import re
import subprocess
import tempfile

import pytest

from harness.mcp import Client
from servers import installed, stop_process

HERE = pathlib.Path(__file__).resolve().parent
FIXTURE = str(HERE / 'mcp_fixture.mjs')
# The package, its options, and how many scenarios must pass directly.
SUITES = {
    'legacy': ('@modelcontextprotocol/conformance', [], 30),
    'modern': ('conformance-modern', ['--spec-version', '2026-07-28'], 37),
}


def run(suite, url):
    """The failed checks of each scenario."""
    package, options, _ = SUITES[suite]
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([installed('node'), '--import', HERE / 'extend_deadlines.mjs',
                        HERE / 'node_modules' / package / 'dist' / 'index.js', 'server',
                        '--url', url, '--output-dir', folder, '--suite', 'all', *options],
                       env={'DO_NOT_TRACK': '1'}, stdout=subprocess.DEVNULL, timeout=600)
        return {re.fullmatch(r'server-(.*)-\d{4}-\d\d-\d\dT.*', file.parent.name)[1]:
                [check for check in json.loads(file.read_text()) if check['status'] == 'FAILURE']
                for file in pathlib.Path(folder).glob('*/checks.json')}


@functools.cache
def passed_directly(suite, url):
    results = run(suite, url)
    passed = [scenario for scenario, failures in results.items() if not failures]
    assert len(passed) >= SUITES[suite][-1], results
    return passed


@pytest.fixture(scope='module')
def direct():
    with subprocess.Popen([installed('node'), FIXTURE, 'http'], stdout=subprocess.PIPE) as server:
        try:
            yield f'http://127.0.0.1:{int(server.stdout.readline())}/mcp'
        finally:
            stop_process(server)


@pytest.fixture(scope='module')
def tools() -> list[str]:
    client = Client([installed('node'), FIXTURE])
    try:
        client.request('initialize', protocolVersion='2025-11-25', capabilities={},
                       clientInfo={'name': 'test', 'version': '1'})
        return [tool['name'] for tool in client.request('tools/list')['tools']]
    finally:
        client.close()


def declare(server: str, tools: list[str]) -> dict[str, object]:
    """Scenarios repeat calls that failed or were abandoned, so no retry is held. The suite sends no API key."""
    return {'version': 2, 'accounts': {'from': 'credential'}, 'undeclared': 'deny', 'mcp': {'max_sessions': 8},
            'actions': {tool: {'tool': f'{server}/{tool}', 'unique': {'per': 'content', 'hold': '0s'}}
                        for tool in tools}}


@pytest.mark.parametrize('server', ['remote', 'child'])
@pytest.mark.parametrize('suite', SUITES)
def test_conformance(start_gateway, direct, tools, suite, server):
    """Every tool has an action."""
    gateway = start_gateway(json.dumps({
        'upstreams': {'fixture': {'url': direct}},
        'mcp_servers': {'remote': {'upstream': 'fixture'}, 'child': {'command': [installed('node'), FIXTURE]}},
        **declare(server, tools)}))
    results = run(suite, f'http://127.0.0.1:{gateway.port}/.counterfoil/mcp/{server}')
    operations = gateway.operator('/api/operations').json()['operations']
    assert operations and all(each['action'] in tools for each in operations)
    assert {scenario: results[scenario] for scenario in passed_directly(suite, direct) if results[scenario]} == {}
