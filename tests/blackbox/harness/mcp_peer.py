"""An MCP server of all three revisions, without idempotency: mcp_peer.py FOLDER runs it on stdio.

Every message it receives is appended to FOLDER/received. A call's arguments choose its behaviour.
"""
import json
import os
import sys
import threading
import time

PREFIX = 'io.modelcontextprotocol/'
CAPABILITIES = {'tools': {'listChanged': True}}
CACHING = {'ttlMs': 0, 'cacheScope': 'public'}
PLACE = {'type': 'object', 'properties': {'shard': {'type': 'integer', 'x-mcp-header': 'Shard'}}}
SCHEMA = {'type': 'object', 'properties': {'key': {'type': 'string', 'x-mcp-header': 'Key'}, 'place': PLACE}}
TOOLS = [{'name': 'write', 'inputSchema': SCHEMA},
         {'name': 'look', 'inputSchema': SCHEMA, 'annotations': {'readOnlyHint': True}}]


class Peer:
    def __init__(self, folder):
        self.folder = folder
        self.answered = threading.Event()

    def record(self, line):
        with open(f'{self.folder}/received', 'ab', buffering=0) as received:
            received.write(line.rstrip() + b'\n')
        message = json.loads(line)
        if 'method' not in message:
            self.answered.set()
        return message

    def call(self, params):
        arguments = params.get('arguments', {})
        if token := params.get('_meta', {}).get('progressToken'):
            yield {'method': 'notifications/progress', 'params': {'progressToken': token, 'progress': 1}}
        if 'roots' in arguments:
            yield {'id': 'roots', 'method': 'roots/list'}
            self.answered.wait(120)
        done = int(params.get('requestState', 'round 0').split()[1])
        if done < arguments.get('rounds', 0):
            method = 'elicitation/create' if 'elicit' in arguments else 'roots/list'
            return {'resultType': 'input_required', 'requestState': f'round {done + 1}',
                    'inputRequests': {f'question{done + 1}': {'method': method}}}
        for _ in range(12000):
            if 'hold' not in arguments or os.path.exists(f'{self.folder}/release'):
                break
            time.sleep(0.01)
        facts = {'pids': [os.getpid(), os.getppid()], 'env': [os.environ.get(n) for n in arguments.get('env', [])]}
        return {'content': [{'type': 'text', 'text': os.urandom(8).hex()}], 'structuredContent': facts}

    def respond(self, id, method, params):
        if method == 'subscriptions/listen':
            yield {'method': 'notifications/subscriptions/acknowledged',
                   'params': {'notifications': {}, '_meta': {PREFIX + 'subscriptionId': id}}}
            return
        result = (yield from self.call(params)) if method == 'tools/call' else {
            'initialize': {'protocolVersion': params.get('protocolVersion'), 'capabilities': CAPABILITIES,
                           'serverInfo': {'name': 'peer', 'version': '1'}},
            'server/discover': {'supportedVersions': ['2026-07-28'], 'capabilities': CAPABILITIES},
            'tools/list': {'tools': TOOLS},
        }.get(method)
        if not result:
            yield {'id': id, 'error': {'code': -32601, 'message': 'Method not found'}}
        elif PREFIX + 'protocolVersion' in params.get('_meta', {}):
            yield {'id': id, 'result': {'resultType': 'complete', **CACHING, **result}}
        else:
            yield {'id': id, 'result': result}

    def replies(self, message):
        if 'id' in message and 'method' in message:
            for reply in self.respond(message['id'], message['method'], message.get('params', {})):
                yield {'jsonrpc': '2.0', **reply}


def emit(replies):
    for reply in replies:
        os.write(1, json.dumps(reply).encode() + b'\n')


if __name__ == '__main__':
    peer = Peer(sys.argv[1])
    for line in sys.stdin.buffer:
        threading.Thread(target=emit, args=(peer.replies(peer.record(line)),), daemon=True).start()
