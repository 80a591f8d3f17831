"""The gateway's messages, validated against the official MCP schemas.

The schemas are not part of this repository. They are read from mcp/REVISION/schema.json in
$COUNTERFOIL_VECTORS, or in shared/vectors beside the checkout or one of its parents.
"""
import json
import os
import pathlib

import jsonschema
import pytest

from harness.gate import ROOT
from harness.mcp import PER_CONTENT, operation, outcome
from harness.mcp_http import MODERN, VERSIONS
from harness.mcp_peer import PREFIX


def validator(version):
    folders = [os.environ.get('COUNTERFOIL_VECTORS'), *(parent / 'shared' / 'vectors' for parent in ROOT.parents)]
    files = [pathlib.Path(folder, 'mcp', version, 'schema.json') for folder in folders if folder]
    file = next(filter(os.path.exists, files), None) or pytest.skip(
        'the MCP schemas are missing; set COUNTERFOIL_VECTORS as tests/README.md describes')
    schema = json.loads(file.read_text())
    section = '$defs' if '$defs' in schema else 'definitions'

    def check(value, name):
        jsonschema.validators.validator_for(schema)({**schema, '$ref': f'#/{section}/{name}'}).validate(value)
        return value
    return check


@pytest.mark.slow
@pytest.mark.parametrize('version', VERSIONS)
def test_messages_are_valid(site, upstream, version):
    check = validator(version)
    site.start(upstreams={'default': {'url': upstream.url}}, mcp_servers={'child': {'command': site.command}},
               mcp={'request': ['default']},
               actions={'things.create': {'route': 'POST /things', 'fields': {'n': {'type': 'integer'}}, **PER_CONTENT},
                        'send': {'tool': 'child/write', **PER_CONTENT}})
    wrapped, own = site.client('child', version), site.client('', version)

    def result(exchange, name='CallToolResult'):
        return check(check(exchange.next(), 'JSONRPCMessage')['result'], name)

    for client, tool in ((wrapped, 'write'), (own, 'things_create')):
        if version == MODERN:
            result(client.request('server/discover'), 'DiscoverResult')
        else:
            result(client.initialize(), 'InitializeResult')
        result(client.request('tools/list'), 'ListToolsResult')
        key = {'io.counterfoil/token': tool}
        results = [result(client.begin(tool, meta, n=n)) for meta, n in ((key, 1), (key, 1), (key, 2), ({}, 1))]
        assert list(map(outcome, results)) == ['created', 'replayed', 'conflict', 'possible-repeat']
        for exchange in (client.request('no/such'), client.request('tools/call')):
            assert 'error' in check(exchange.next(), 'JSONRPCMessage')
    assert outcome(result(wrapped.begin(meta={'io.counterfoil/wait': 0}, hold=1))) == 'running'
    assert result(own.begin('things_create', n='text'))['isError']
    result(own.begin('counterfoil_request', method='GET', path='/things'))
    for tool in ('counterfoil_status', 'counterfoil_cancel'):
        result(own.begin(tool, operation=operation(results[0])['id']))
    if version == MODERN:
        result(wrapped.begin(rounds=1), 'InputRequiredResult')
        check(wrapped.begin(headers={'Mcp-Name': 'other'}).next(), 'HeaderMismatchError')
        check(own.begin('any', {PREFIX + 'protocolVersion': '2099'}, {'MCP-Protocol-Version': '2099'}).next(),
              'UnsupportedProtocolVersionError')
    for message in map(json.loads, site.received('tools/')):
        check(message, 'ClientRequest')
