"""A stdio MCP server without idempotency: mcp_server.py FOLDER [stubborn].

Every line it receives is appended to FOLDER/received. A call's arguments choose its behaviour.
FOLDER/tools.json adds tool definitions. A stubborn server ignores EOF and SIGTERM, and has a child that does
the same.
"""
import json
import os
import pathlib
import queue
import signal
import sys
import threading
import time

LIFETIME_SECONDS = 120
FOLDER = pathlib.Path(sys.argv[1])
CAPABILITIES = {'tools': {}, 'tasks': {}, 'extensions': {'io.modelcontextprotocol/tasks': {}}}
LOOK = {'name': 'look', 'annotations': {'readOnlyHint': True}}
PAGES = [[{'name': 'write'}, {'name': 'typed', 'outputSchema': {'type': 'object'}}, {'name': 'search_mail'},
          {'name': 'job', 'execution': {'taskSupport': 'required'}}], [LOOK]]
if (FOLDER / 'tools.json').exists():
    PAGES[0] += json.loads((FOLDER / 'tools.json').read_text())
output = threading.Lock()
responses = queue.Queue()


def emit(line):
    with output:
        print(line, flush=True)


def send(**message):
    emit(json.dumps({'jsonrpc': '2.0', **message}))


def find(ref):
    """The writes with that `ref`, unless they were marked as `lost`."""
    calls = [json.loads(line).get('params', {}).get('arguments', {}) for line in (FOLDER / 'received').open()]
    return [{'ref': ref, 'id': 'sent-1'} for call in calls if call.get('ref') == ref and 'lost' not in call]


def call(id, arguments, meta):
    if 'progress' in arguments:
        send(method='notifications/progress', params={'progressToken': meta['progressToken'], 'progress': 1})
    while 'hold' in arguments and not (FOLDER / 'release').exists():
        time.sleep(0.005)
    if 'touch' in arguments:
        pathlib.Path(arguments['touch'] + '.touched').touch()
    if 'make_look_write' in arguments:
        del LOOK['annotations']
        send(method='notifications/tools/list_changed')
    for line in arguments.get('print', []):
        emit(line)
    if 'ask' in arguments:
        send(id='asked', method='sampling/createMessage', params={'pad': 'x' * arguments['ask']})
    for answer in range(arguments.get('elicit', 0)):
        send(id=f'{id} {answer}', method='elicitation/create', params={'message': 'Sure?'})
        responses.get(timeout=LIFETIME_SECONDS)
    text = os.urandom(8).hex() + 'x' * arguments.get('pad', 0)
    result = {'content': [{'type': 'text', 'text': text}], 'structuredContent': {'ok': True}}
    if 'find' in arguments:
        result['structuredContent'] = {'items': find(arguments['find'])}
    reply = arguments.get('reply', {'result': result})
    send(**({**reply, 'id': id} if 'id_last' in arguments else {'id': id, **reply}))


def handle(id, method, params):
    if method == 'tools/call':
        threading.Thread(target=call, args=(id, params.get('arguments') or {}, params.get('_meta')),
                         daemon=True).start()
    elif method == 'tools/list':
        page = int(params.get('cursor', 0))
        tools = [{'inputSchema': {'type': 'object'}, **tool} for tool in PAGES[page]]
        send(id=id, result={'tools': tools, **({} if page else {'nextCursor': '1'})})
    elif method == 'initialize':
        send(id=id, result={'protocolVersion': params['protocolVersion'], 'capabilities': CAPABILITIES})
    elif method == 'server/discover':
        send(id=id, result={'supportedVersions': ['2099-01-01', '2026-07-28'], 'capabilities': CAPABILITIES})
    elif method == 'test/hang':
        send(id=id, result={})
        time.sleep(LIFETIME_SECONDS)
    else:
        send(id=id, result={'pids': pids, 'cwd': os.getcwd(), 'key': os.environ.get('COUNTERFOIL_KEY')})


pids = [os.getpid(), os.getppid()]
if 'stubborn' in sys.argv:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    pids.append(os.fork())
if pids[-1]:
    with open(FOLDER / 'received', 'ab', buffering=0) as received:
        for line in sys.stdin.buffer:
            received.write(line)
            request = json.loads(line)
            if 'id' in request and 'method' in request:
                handle(request['id'], request['method'], request.get('params', {}))
            elif 'id' in request:
                responses.put(request)
if 'stubborn' in sys.argv:
    time.sleep(LIFETIME_SECONDS)
