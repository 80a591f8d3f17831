"""A stdio MCP server whose tool posts to a URL, with curl or with a client that only the start-up hook reaches."""
import http.client
import json
import os
import subprocess
import sys
import urllib.parse


def post(url, client='curl', **unused):
    if client == 'curl':
        return int(subprocess.run(['curl', '-so', os.devnull, '-w', '%{http_code}', '--json', '{}', url],
                                  stdout=subprocess.PIPE).stdout)
    parts = urllib.parse.urlsplit(url)
    connection = http.client.HTTPSConnection(parts.netloc)
    connection.request('POST', parts.path, '{}', {'Content-Type': 'application/json'})
    return connection.getresponse().status


def answer(method, params):
    if method == 'tools/list':
        return {'tools': [{'name': name, 'inputSchema': {'type': 'object'}} for name in ('write', 'create_issue')]}
    if method == 'tools/call':
        status = post(**params['arguments'])
        is_error = status not in range(200, 300) or 'fails' in params['arguments']
        return {'content': [{'type': 'text', 'text': str(status)}], 'isError': is_error}
    return {'environment': dict(os.environ)}


for line in sys.stdin:
    request = json.loads(line)
    if 'id' in request:
        result = answer(request['method'], request.get('params', {}))
        print(json.dumps({'jsonrpc': '2.0', 'id': request['id'], 'result': result}), flush=True)
