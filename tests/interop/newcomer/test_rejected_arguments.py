"""With the file of `init`, a call that a real MCP SDK rejected can be corrected. A tool's own error still blocks."""
import json
import pathlib
import sys

import pytest

from servers import installed

HERE = pathlib.Path(__file__).parent
CLIENT = '''
import json, os, subprocess, sys
server = subprocess.Popen([os.environ['COUNTERFOIL'], 'mcp', '--name', 'bank', '--wrap', '--', *sys.argv[2:]],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
def send(method, params, **id):
    print(json.dumps({'jsonrpc': '2.0', 'method': method, 'params': params, **id}), file=server.stdin, flush=True)
    print(id and server.stdout.readline())
send('initialize', {'protocolVersion': '2025-06-18', 'capabilities': {}, 'clientInfo': {'name': 't', 'version': '1'}},
     id=0)
send('notifications/initialized', {})
for id, (ref, amount) in enumerate(json.loads(sys.argv[1]), 1):
    send('tools/call', {'name': 'pay', 'arguments': {'ref': ref, 'amount': amount}}, id=id)
'''


@pytest.mark.parametrize('runtime, file, sdk', [('node', 'bank.mjs', '1'), ('node', 'bank.mjs', '2'),
                                                ('python', 'bank.py', 'fast'), ('python', 'bank.py', 'low')])
def test_corrected_call_pays_once(user, runtime, file, sdk):
    """For an amount of 0, the tool pays and then fails a validation of its own."""
    def agent(*calls):
        return ['--', sys.executable, '-c', CLIENT, json.dumps(calls), installed(runtime), HERE / file, sdk]

    assert user.run('init', '--protect', 'tool:pay by ref', *agent(('a', 1))).returncode == 0
    user.run('run', '--config', user.file, *agent(('b', 'many'), ('b', 49), ('b', 49), ('c', 0), ('c', 0), ('c', 49)))
    assert (user.home / 'ledger').read_text() == 'abc'
