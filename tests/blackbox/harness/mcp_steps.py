"""A stdio MCP server whose one tool works in steps: mcp_steps.py FOLDER.

Every line it receives is appended to FOLDER/received. A call takes a step, and reports progress, every few
milliseconds until FOLDER/release exists or it is cancelled. Like the TypeScript SDK, it sends no response after a
cancellation. Arguments: `ask` first elicits input, `silent` reports no progress, `stubborn` ignores cancellations,
`sign_in` returns -32042 until FOLDER/release exists.
"""
import json
import pathlib
import sys
import threading
import time

STEPS_MAX, STEP_SECONDS = 6000, 0.02
SIGN_IN = {'code': -32042, 'message': 'Sign in first',
           'data': {'elicitations': [{'mode': 'url', 'url': 'http://127.0.0.1/login', 'elicitationId': 'a'}]}}
output, answered, cancelled = threading.Lock(), threading.Event(), set()


def send(**message):
    with output:
        print(json.dumps({'jsonrpc': '2.0', **message}), flush=True)


def call(folder, id, params):
    arguments, token = params.get('arguments', {}), params.get('_meta', {}).get('progressToken')
    if 'sign_in' in arguments and not (folder / 'release').exists():
        return send(id=id, error=SIGN_IN)
    if 'ask' in arguments:
        send(id='question', method='elicitation/create', params={'message': 'Sure?'})
        answered.wait(STEPS_MAX * STEP_SECONDS)
    for step in range(STEPS_MAX):
        if id in cancelled and 'stubborn' not in arguments:
            return (folder / 'stopped').touch()
        if (folder / 'release').exists():
            break
        if token is not None and 'silent' not in arguments:
            send(method='notifications/progress',
                 params={'progressToken': token, 'progress': step, 'message': arguments.get('label', '')})
        time.sleep(STEP_SECONDS)
    with open(folder / 'finished', 'a') as finished:
        finished.write('.')
    send(id=id, result={'content': [{'type': 'text', 'text': 'done'}]})


def main(folder):
    with open(folder / 'received', 'ab', buffering=0) as received:
        for line in sys.stdin.buffer:
            received.write(line)
            message = json.loads(line)
            method, params = message.get('method'), message.get('params', {})
            if method == 'tools/call':
                threading.Thread(target=call, args=(folder, message['id'], params), daemon=True).start()
            elif method == 'notifications/cancelled':
                cancelled.add(params['requestId'])
            elif not method:
                answered.set()
            elif 'id' in message:
                send(id=message['id'], result={
                    'protocolVersion': params.get('protocolVersion'), 'capabilities': {'tools': {}},
                    'serverInfo': {'name': 'steps', 'version': '1'},
                    'tools': [{'name': 'write', 'inputSchema': {'type': 'object'}}]})


if __name__ == '__main__':
    main(pathlib.Path(sys.argv[1]))
