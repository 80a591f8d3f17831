"""A stdio MCP server whose tools send the HTTP requests that their arguments list, and stop at the first failure.

A step has a `url`, and optionally:
  method, headers, size   of the request
  json                    its body
  suffix                  the server adds it to each string of that body
  fresh                   'body', 'key' or 'path': that part is new in each call
                          so is `{uuid}` in a header or the body; `{name}` in a header is the server's
  client                  'kept' and 'node' keep their connection, 'tunnel' does so through the proxy; or 'curl'
  until                   a file; when it appears, the server gives up on the request
  tries                   how often the server itself sends it
  unless                  a step; if that gets 200, this one is skipped
  optional                its failure is ignored
  detach                  the call goes on without its result
`report` says how a failure is reported: 'isError', 'body', 'plain', 'rpc', 'exit' or 'hidden'.
'always' fails in any case. Status 418 is reported as an invalid JSON-RPC request.
"""
import base64
import http.client
import json
import os
import select
import subprocess
import sys
import threading
import urllib.parse
import uuid

NODE = '''require('readline').createInterface({ input: process.stdin }).on('line', (url) =>
  fetch(url, { method: 'POST' }).then((r) => r.text().then(() => console.log(r.status))));'''
TOOLS = ('create_issue', 'run_command', 'update_issue', 'get_issue')
kept, output = {}, threading.Lock()


def connect(step, parts):
    if step.get('client') != 'tunnel':
        return http.client.HTTPConnection(parts.netloc)
    proxy = urllib.parse.urlsplit(subprocess.getoutput('printenv HTTP_PROXY'))  # the hook hides it from os.environ
    secret = base64.b64encode(f'{proxy.username}:{proxy.password}'.encode()).decode()
    connection = http.client.HTTPConnection(proxy.hostname, proxy.port)
    connection.set_tunnel(parts.hostname, parts.port, {'Proxy-Authorization': 'Basic ' + secret})
    return connection


def send(step):
    client, parts = step.get('client'), urllib.parse.urlsplit(step['url'])
    if client == 'curl':
        return int(subprocess.check_output(['curl', '-so', os.devnull, '-w', '%{http_code}', '-dx', step['url']])), ''
    if client == 'node':
        node = kept['node'] = kept.get('node') or subprocess.Popen(['node', '-e', NODE], stdin=subprocess.PIPE,
                                                                   stdout=subprocess.PIPE, text=True)
        print(step['url'], file=node.stdin, flush=True)
        return int(node.stdout.readline()), ''
    connection = kept.get((client, parts.netloc)) or connect(step, parts)
    fresh = {step.get('fresh'): str(uuid.uuid4())}
    headers = {'Content-Type': 'application/json', 'Authorization': 'token t', **step.get('headers', {})}
    if 'key' in fresh:
        headers['Idempotency-Key'] = fresh['key']
    value = step.get('json')
    if 'suffix' in step:
        value = {name: each + step['suffix'] for name, each in value.items()}
    body = json.dumps(value or {'title': fresh.get('body', 'x' * step.get('size', 1))})
    body = body.replace('{uuid}', str(uuid.uuid4()))
    headers = {name: each.replace('{uuid}', str(uuid.uuid4())).replace('{name}', 'shop')
               for name, each in headers.items()}
    path = parts.path + fresh.get('path', '')
    connection.request(step.get('method', 'POST'), path, None if step.get('method') == 'GET' else body, headers)
    while 'until' in step and not select.select([connection.sock], [], [], 0.01)[0]:
        if os.path.exists(step['until']):
            connection.close()
            os.unlink(step['until'])
            return 599, 'gave up'
    response = connection.getresponse()
    result = response.status, response.read().decode()
    if client:
        kept[client, parts.netloc] = connection
    else:
        connection.close()
    return result


def work(steps, report='isError', **_):
    bodies, status = [], 200
    for step in steps:
        if step.get('detach'):
            threading.Thread(target=send, args=(step,)).start()
            continue
        if 'unless' in step and send(step['unless'])[0] == 200:
            continue
        for _ in range(step.get('tries', 1)):
            try:
                status, body = send(step)
            except ConnectionResetError as error:
                return {'result': {'content': [{'type': 'text', 'text': str(error)}], 'isError': report != 'plain'}}
            if status < 300:
                break
        if step.get('optional'):
            status, body = 200, ''
        bodies.append(body)
        if status >= 300:
            break
    if (status < 300 and report != 'always') or report == 'hidden':
        return {'result': {'content': [{'type': 'text', 'text': ' '.join(bodies) if status < 300 else 'done'}]}}
    if report == 'exit':
        os._exit(1)
    if status == 418:
        return {'error': {'code': -32600, 'message': 'Invalid request'}}
    if report == 'rpc':
        return {'error': {'code': -32603, 'message': f'HTTP {status}'}}
    flag = {} if report == 'plain' else {'isError': True}
    error = bodies[-1] if report == 'body' else f'Error: HTTP {status}'
    return {'result': {'content': [{'type': 'text', 'text': error}], **flag}}


def answer(request):
    if request['method'] == 'tools/call':
        with open(sys.argv[1], 'a') as calls:
            print(request['params']['name'], file=calls)
        response = work(**request['params']['arguments'])
    else:
        tools = [{'name': name, 'inputSchema': {'type': 'object'}} for name in TOOLS]
        response = {'result': {'tools': tools, 'pid': os.getpid()}}
    with output:
        print(json.dumps({'jsonrpc': '2.0', 'id': request['id'], **response}), flush=True)


for line in sys.stdin:
    message = json.loads(line)
    if 'id' in message:
        threading.Thread(target=answer, args=(message,), daemon=True).start()
