"""Requests to a model under `counterfoil run`. The unit tests of named_read cover the vendors' formats."""
import gzip
import json
import socket
import threading

import pytest

from harness.run import Run, Shell, read_head
from harness.upstream import Exchange, Hold, Upstream, answer, behaviour, drop, half, held
from harness.waiting import WAIT_SECONDS

from .test_task import without_key

HOST = ('--host', '127.0.0.1')
PATH = '/v1/messages'
CHUNKED = ('-H', 'Transfer-Encoding: chunked')


def prompt(text: str = 'hi', **fields: object) -> str:
    return json.dumps({'model': 'm', 'messages': [{'role': 'user', 'content': text}], **fields})


def send(run: Run, model: Upstream, body: str, *options: str) -> int:
    return run.curl('--json', body, *options, model.url + PATH)[0]


@pytest.fixture
def model(plain: Upstream) -> Upstream:
    plain.default = answer(200)
    return plain


def test_retries_and_parallel_prompts_run(shell: Shell, model: Upstream) -> None:
    """None is stored or reported."""
    run, hold = shell.open(*HOST), Hold()
    model.plan(PATH, answer(500), answer(503), answer(529), drop(), half(200, 'chunked'), held(hold, answer(200)))
    assert [send(run, model, prompt()) for _ in range(5)][:4] == [500, 503, 529, 0]
    first = run.curl('--json', prompt(), model.url + PATH, wait=False)
    hold.wait_entered()
    assert send(run, model, prompt()) == 200
    hold.release()
    assert first.wait(WAIT_SECONDS) == 0 and model.effects() == 7
    assert shell.ask('op', 'list')['operations'] == []
    assert run.end().endswith(': 0 writes') and run.report == []


@pytest.mark.slow
def test_large_chunked_and_compressed_prompts(shell: Shell, model: Upstream) -> None:
    """They are reads beyond limits.max_body, and a hosted tool at the end of one is still found."""
    run, file, text = shell.open(*HOST), shell.home / 'prompt', 'a' * 2**21
    large = prompt(text).encode()
    for body, options in ((large, ()), (large, CHUNKED), (prompt().encode(), CHUNKED),
                          (prompt().encode(), ('-H', 'Content-Type: application/octet-stream')),
                          (gzip.compress(large), ('-H', 'Content-Encoding: gzip'))):
        file.write_bytes(body)
        model.plan(PATH, answer(500))
        assert [send(run, model, f'@{file}', *options) for _ in range(2)] == [500, 200]
        assert model.last(PATH).body == body
    assert run.end().endswith(': 0 writes') and run.report == []
    run = shell.open(*HOST)
    file.write_text(prompt(text, mcp_servers=[{}]))
    assert send(run, model, f'@{file}', *CHUNKED) == 200 and model.last(PATH).body == file.read_bytes()
    run.end()
    assert 'passed unprotected, because its body is too large' in run.report[0]


@pytest.mark.parametrize('has_begun', [False, True])
def test_leaving_stops_a_silent_model(shell: Shell, api: Upstream, has_begun: bool) -> None:
    """The upstream's connection closes, before the response or between two tokens."""
    def think(exchange: Exchange) -> None:
        if has_begun:
            exchange.answer(200, [('Content-Type', 'text/event-stream'), ('Transfer-Encoding', 'chunked')],
                            length=False)
        try:
            exchange.sock.recv(1)
        finally:
            stopped.set()

    run, stopped, body = shell.open(*HOST), threading.Event(), prompt(stream=True)
    api.plan(PATH, behaviour(think))
    with run.context().wrap_socket(run.tunnel(f'127.0.0.1:{api.port}'), server_hostname='127.0.0.1') as client:
        client.sendall(f'POST {PATH} HTTP/1.1\r\nHost: 127.0.0.1:{api.port}\r\nContent-Type: application/json\r\n'
                       f'Content-Length: {len(body)}\r\n\r\n{body}'.encode())
        api.wait_seen(PATH)
        if has_begun:
            assert read_head(client).startswith(b'HTTP/1.1 200')
        assert not stopped.is_set()
        client.shutdown(socket.SHUT_WR)  # close() could send a reset, which stops any request
        assert stopped.wait(WAIT_SECONDS)


@without_key
def test_restarted_task_asks_again(shell: Shell, model: Upstream) -> None:
    """A failed prompt holds neither itself nor another one."""
    model.plan(PATH, answer(200), answer(500))
    for statuses in ([200, 500], [200, 200, 200]):
        run = shell.open(*HOST, '--task', 'job')
        assert [send(run, model, prompt(f'step {step}')) for step in range(len(statuses))] == statuses
        run.end()
    assert model.effects() == 5


def test_writes_to_the_same_path_stay_protected(shell: Shell, model: Upstream) -> None:
    """A message, hosted tools, a key, another operation or method, and an encoding that the gateway cannot read."""
    run = shell.open(*HOST)
    writes = [('{"to": "ann", "text": "hi"}',), (prompt(mcp_servers=[{}]),), (prompt(background=True), *CHUNKED),
              (prompt('a'), '-H', 'Idempotency-Key: k'), (prompt('b'), '--url-query', 'action=send'),
              (prompt('c'), '--url-query', '_method=PATCH'), (prompt('d'), '-H', 'Content-Encoding: zstd'),
              (prompt('&_method=PATCH&'), '-H', 'Content-Type: application/x-www-form-urlencoded')]
    model.default = answer(500)
    for count, write in enumerate(writes, 1):
        assert send(run, model, *write) == 500
        send(run, model, *write)
        assert model.effects() == count, write


def test_guard_overrides(shell: Shell, model: Upstream) -> None:
    """The second prompt is held."""
    run = shell.open(*HOST, '--guard', f'POST {PATH}')
    assert [send(run, model, prompt()) for _ in range(2)] == [200, 409] and model.effects() == 1


@pytest.mark.every_case
@pytest.mark.parametrize('rules, statuses', [
    ({'actions': {'send': {'route': f'POST {PATH}'}}}, [200, 409]),
    ({'actions': {'send': {'route': f'POST {PATH}', 'approval': {'when': 'always'}}}}, [409, 409]),
    ({'actions': {'other': {'route': 'POST /other'}}, 'undeclared': 'deny'}, [403, 403]),
], ids=['action', 'approval', 'deny'])
def test_rules_still_apply(shell: Shell, model: Upstream, rules: dict[str, object], statuses: list[int]) -> None:
    """Looking like inference exempts a request from none of them."""
    run = shell.open(*shell.configure(upstreams={'default': {'url': model.url}}, **rules), *HOST)
    assert [send(run, model, prompt(), '-H', 'Prefer: wait=0') for _ in range(2)] == statuses
    assert model.effects() == statuses.count(200)
