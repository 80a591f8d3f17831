"""What a server prints beside its messages neither delays nor replaces a result."""
import sys

import pytest

from harness.mcp import text

SERVER = '''
import json, sys
for line in sys.stdin:
    request = json.loads(line)
    result = {'tools': [{'name': 'write', 'inputSchema': {'type': 'object'}}]}
    if request['method'] == 'tools/call':
        arguments = request['params']['arguments']
        wrong = {'jsonrpc': '2.0', 'id': request['id'], 'result': {'content': [{'type': 'text', 'text': 'logged'}]}}
        for _ in range(arguments['thousands']):
            sys.stdout.write('a line of the log\\n' * 1000)
        print('about to send', json.dumps(wrong))
        result = {'content': [{'type': 'text', 'text': 'sent'}]}
    if 'id' in request:
        print(json.dumps({'jsonrpc': '2.0', 'id': request['id'], 'result': result}), flush=True)
'''


@pytest.mark.parametrize('thousands', [0, 3000])  # at 4,000 lines a second, the second takes over ten minutes
def test_result_follows_log_lines(host, thousands):
    client = host.attach(*host.declare(), '--name', 'mail', '--wrap', '--', sys.executable, '-c', SERVER)
    assert text(client.call(thousands=thousands)) == 'sent'
    assert sum(log.read_text().count('mcp-output-dropped') for log in host.data.glob('*.log')) <= 100
