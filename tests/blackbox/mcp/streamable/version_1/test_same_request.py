"""The gateway's own tools compare calls that have no idempotency key."""
import json

import pytest

from harness.mcp_http import MODERN, HttpClient


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return json.dumps({'upstreams': {'default': {'url': upstream.url}}, 'mcp': {'request': ['default']}})


def test_a_keyless_call_at_another_offset_is_not_acknowledged(gate, upstream, path, account):
    client = HttpClient(gate, '', MODERN, account)
    results = [client.request('tools/call', name='counterfoil_request', arguments={
        'method': 'POST', 'path': path, 'headers': {'Upload-Offset': offset}}).result() for offset in '04']
    assert [bool(each.get('isError')) for each in results] == [False, True] and upstream.effects(path) == 1
