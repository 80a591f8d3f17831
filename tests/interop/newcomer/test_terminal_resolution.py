"""An operator finishes three unknown writes to json-server in a terminal, with only what `status` prints."""
import json
import re
import shlex
import subprocess
from typing import Iterator

import pytest

from harness.gate import BINARY, Gate
from harness.rules import ruled
from harness.screen import COLUMNS, Screen, on_screen
from harness.upstream import Exchange, Upstream
from newcomer.steps import Newcomer
from newcomer.test_searches import BIN, Program

JSON = [('Content-Type', 'application/json')]
FILES = {'idempotency-key': {'actions': {}, 'undeclared': 'keyed'},
         'business-key': {'actions': {'orders': {'route': 'POST /orders', 'unique': {'by': ['ref']}}}}}
ANSWER = 'Answer (Enter skips it, stop ends): '


@pytest.fixture
def shop(user: Newcomer, upstream: Upstream) -> Iterator[Program]:
    """`upstream` relays to it. It loses the first response of orders A and B, and the first request of C."""
    faults = {'A': 'response', 'B': 'response', 'C': 'request'}

    def relay(exchange: Exchange) -> None:
        request = exchange.request
        lost = faults.pop(json.loads(request.body)['ref'], None) if request.method == 'POST' else None
        if lost != 'request':
            response = server.request(request.method, request.target, JSON, request.body or None)
        if lost:
            exchange.close()
        else:
            exchange.answer(response.status, JSON, response.body)

    (user.home / 'db.json').write_text('{"orders": [{"id": 1, "ref": "earlier", "qty": 2}]}')
    with Program(user, BIN / 'json-server', '--host', '127.0.0.1', '--port', '{port}', 'db.json') as server:
        upstream.default = relay
        yield server


@pytest.mark.parametrize('file', FILES)
def test_three_jobs_finish_once_each(start_gateway, upstream: Upstream, shop: Program, file: str) -> None:
    gate: Gate = start_gateway(ruled(upstream, **FILES[file], tokens={'max_wait': '1ms'}))

    def job(ref: str) -> int | None:
        """The order's ID, if the job finishes."""
        ran = subprocess.run(['curl', '-fs', '--noproxy', '*', f'http://127.0.0.1:{gate.port}/orders', '-H',
                              f'Idempotency-Key: job-{ref}', '--json', json.dumps({'ref': ref, 'qty': 2})],
                             capture_output=True, timeout=30)
        return None if ran.returncode else json.loads(ran.stdout)['id']

    def terminal(line: str, *answers: tuple[str, str]) -> Screen:
        screen = on_screen([BINARY.resolve(), *shlex.split(line)[1:]], answers, seconds=30)
        print(f'$ {line}\n{screen}\n')
        return screen

    assert [job(ref) for ref in 'ABCABC'] == [None] * 6
    status = f'counterfoil status --data {gate.data}'
    [command] = re.findall(r'Run (counterfoil .*?) or, for a browser', terminal(status).text)
    glance = terminal(command, (ANSWER, 'search'), ('Search: ', 'stop'))
    [example] = re.findall(r'For example: (GET \S+)', glance.text)
    assert glance.status == 1 and '"ref": "A"' in glance.text

    again = [(ANSWER, 'search'), ('Search: ', '')]
    screen = terminal(command, (ANSWER, 'search'), ('Search: ', example), (ANSWER, '1'), *again, (ANSWER, '1'),
                      *again, (ANSWER, 'no'), ('Your reason', 'the shop has no such order'))
    assert screen.status == 0 and '3 of 3 decided' in screen.text
    # A command is never wrapped, so that it can be pasted.
    assert all(len(line) <= COLUMNS or line.startswith('  counterfoil op resolve ') for line in screen.lines)
    assert [job(ref) for ref in 'ABCABC'] == [2, 3, 4] * 2
    assert [order['ref'] for order in shop.request('GET', '/orders').json()] == ['earlier', 'A', 'B', 'C']
    assert re.search('Unknown 0 .* Stopped 8 retries in the last day', terminal(status).text)
