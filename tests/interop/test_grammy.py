"""grammY gives each file of a Telegram upload a random field name, and does not quote file names."""
import itertools
import json
import pathlib
import subprocess
from collections.abc import Callable
from typing import Any

from harness.gate import Gate
from harness.upstream import Upstream, behaviour
from servers import installed

CLIENT = pathlib.Path(__file__).parent / 'clients/grammy.mjs'


def upload(url: str) -> list[int]:
    return json.loads(subprocess.run([installed('node'), CLIENT, url], stdout=subprocess.PIPE, check=True,
                                     timeout=60).stdout)


def test_same_bytes_are_replayed_and_others_sent(upstream: Upstream, start_gateway: Callable[[str], Gate]) -> None:
    ids = itertools.count(1)

    def accept(exchange: Any) -> None:
        body = json.dumps({'ok': True, 'result': {'message_id': next(ids)}}).encode()
        exchange.answer(200, [('Content-Type', 'application/json')], body)

    upstream.default = behaviour(accept)
    gateway = start_gateway(json.dumps({
        'version': 2, 'accounts': {'from': 'credential'}, 'upstreams': {'default': {'url': upstream.url}},
        'actions': {'send': {'route': 'POST /{token}/{method}', 'unique': {'per': 'content', 'for': '10m'}}}}))
    assert upload(f'http://127.0.0.1:{gateway.port}') == [1, 1, 2, 3, 3, 4, 5, 5, 6]
    assert len(upstream.seen()) == 6
    assert upload(upstream.url) == list(range(7, 16))
