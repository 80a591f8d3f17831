"""A stdio MCP server that appends each payment to the file in LEDGER, and an agent that starts it.

    local_mcp.py serve
    local_mcp.py SECONDS WRAPPER_OPTION...

The agent waits SECONDS for a response and tries twice. Like the SDKs, it gives its server few variables.
"""
import json
import os
import select
import subprocess
import sys

TOOLS = [{'name': 'pay'}, {'name': 'find', 'annotations': {'readOnlyHint': True}}]


def call(name, arguments):
    with open(os.environ['LEDGER'], 'a+') as ledger:
        if name == 'pay':
            value = {'id': f'pay_{os.urandom(4).hex()}', **arguments}
            print(json.dumps(value), file=ledger)
        else:
            ledger.seek(0)
            paid = map(json.loads, ledger.read().split('reset\n')[-1].splitlines())
            value = {'payments': [payment for payment in paid if payment['invoice'] == arguments['invoice']]}
            if arguments.get('as') == 'prose':
                return {'content': [{'type': 'text', 'text': f'Payments: {value}'}]}
    return {'content': [{'type': 'text', 'text': json.dumps(value)}], 'structuredContent': value}


def serve():
    for request in map(json.loads, sys.stdin):
        if request['method'] == 'tools/call':
            result = call(request['params']['name'], request['params']['arguments'])
        elif request['method'] == 'tools/list':
            result = {'tools': [{'inputSchema': {'type': 'object'}, **tool} for tool in TOOLS]}
        else:
            result = {'protocolVersion': '2025-06-18', 'capabilities': {'tools': {}}}
        if 'id' in request:
            print(json.dumps({'jsonrpc': '2.0', 'id': request['id'], 'result': result}), flush=True)


def work(seconds, options):
    server = subprocess.Popen(
        [os.environ['COUNTERFOIL'], 'mcp', *options, '--wrap', '--', sys.executable, '-IS', __file__, 'serve'],
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0, env={'HOME': os.environ['HOME'], 'LEDGER': 'ledger'})

    def send(method, params, **id):
        server.stdin.write(json.dumps({'jsonrpc': '2.0', 'method': method, 'params': params, **id}).encode() + b'\n')

    def pay(id):
        send('tools/call', {'name': 'pay', 'arguments': {'invoice': 'INV-1', 'amount': 49}}, id=id)
        if not select.select([server.stdout], [], [], 60 if id > 1 and 'NO_CANCEL' in os.environ else seconds)[0]:
            if 'NO_CANCEL' not in os.environ:
                send('notifications/cancelled', {'requestId': id, 'reason': 'Request timed out'})
            return None
        response = next(each for each in map(json.loads, server.stdout) if each.get('id') == id)
        return response.get('result', {}).get('structuredContent', {}).get('id')

    send('initialize', {'protocolVersion': '2025-06-18', 'capabilities': {}}, id=0)
    server.stdout.readline()
    send('notifications/initialized', {})
    sys.exit(0 if pay(1) or ('NO_RETRY' not in os.environ and pay(2)) else 'not paid')


if sys.argv[1] == 'serve':
    serve()
else:
    work(float(sys.argv[1]), sys.argv[2:])
