"""Version 1 tool calls without an ordinary result, on SQLite. To record them with release 0.10.0:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.tool_calls
"""
import json
import pathlib
from collections.abc import Callable
from typing import Any

from harness.upstream import answer, behaviour

from .record_stored_v1 import HOST, Recording, record_all
from .stored_v1 import REMOTE, Site

ARCHIVE = pathlib.Path(__file__).with_name('tool-calls-0.10.0.tar.xz')
TASK = {'resultType': 'task', 'taskId': 't1', 'status': 'working'}
UNCLEAR = 'only for the first caller'


def call(site: Site) -> Any:
    return site.client.ask('tools/call', name='write', arguments={}, idempotencyKey='k1').reply()


def answered(**fields: object) -> Callable[[Site], None]:
    def respond(exchange: Any) -> None:
        response = {'jsonrpc': '2.0', 'id': exchange.request.json()['id'], **fields}
        answer(200, body=json.dumps(response).encode())(exchange)

    def steps(site: Site) -> None:
        site.upstream.always('/mcp', behaviour(respond))
        call(site)
    return steps


RECORDINGS = {
    'remote-task': Recording(REMOTE, HOST, answered(result=TASK)),
    'remote-unclear': Recording(REMOTE, HOST, answered(result=UNCLEAR), 'unknown'),
}

if __name__ == '__main__':
    record_all(RECORDINGS, ARCHIVE)
