"""OpenAI's and Anthropic's SDKs end the same under `counterfoil run` as directly, whatever fault they meet."""
import contextlib
import json
import pathlib
import subprocess
import threading

from harness.certs import Certificates
from harness.client import chunked
from harness.run import Shell
from harness.upstream import Exchange, Upstream, behaviour
from servers import installed

SCRIPT = pathlib.Path(__file__).with_name('run_models.mjs')
SECONDS = 120
# As writes, they would go on after their client has stopped them.
READS = [f'POST /{{fault}}/{path}' for path in ('chat/completions', 'responses', 'responses/input_tokens', 'embeddings',
                                                'v1/messages', 'v1/messages/count_tokens')]
STREAM = chunked(b'event: message_start\ndata: {"id": "ok"}\n\n')
STREAM_HEADERS = [('Content-Type', 'text/event-stream'), ('Transfer-Encoding', 'chunked')]


class Model:
    """The first request to a path meets the fault that the path names. The second is answered after that."""

    def __init__(self, server: Upstream) -> None:
        self.server = server
        self.faults: dict[str, threading.Event] = {}
        server.default = behaviour(lambda exchange: self.serve(exchange))

    def serve(self, exchange: Exchange) -> None:
        path = exchange.request.path
        fault, ended = path.split('/')[1], self.faults.setdefault(path, threading.Event())
        if fault == 'parallel':
            self.server.wait_seen(path, 2)
            succeed(exchange)
        elif exchange.request is self.server.seen(path)[0]:
            fail(exchange, fault)
            ended.set()
        elif ended.wait(SECONDS):
            succeed(exchange)


def succeed(exchange: Exchange) -> None:
    if exchange.request.json().get('stream'):
        exchange.answer(200, STREAM_HEADERS, STREAM, length=False)
    else:
        exchange.answer(200, [('Content-Type', 'application/json')], b'{"id": "ok"}')


def fail(exchange: Exchange, fault: str) -> None:
    if fault.isdigit():
        exchange.answer(int(fault))
        return
    if fault != 'dropped':
        exchange.answer(200, STREAM_HEADERS, STREAM.removesuffix(chunked()), length=False)
    if fault == 'stopped':
        with contextlib.suppress(OSError):
            exchange.sock.recv(1)  # silent until the client leaves
    exchange.close()


def test_same_results_and_requests(tmp_path: pathlib.Path) -> None:
    """Retries after 5xx, a drop and a broken stream, equal prompts in parallel, and a stopped stream."""
    certs, shell = Certificates(tmp_path), Shell(tmp_path)
    shell.variables.update(NODE_EXTRA_CA_CERTS=str(certs.ca), DO_NOT_TRACK='1', OTEL_SDK_DISABLED='true')
    alone, named = (Model(Upstream(tls=certs.server())).server for _ in range(2))
    with contextlib.ExitStack() as stack:
        for started in (shell, alone, named):
            stack.callback(started.stop)
        direct = subprocess.check_output([installed('node'), SCRIPT, alone.url], env=shell.variables, timeout=SECONDS)
        options = shell.configure(version=2, undeclared='pass', upstreams={'default': {'url': named.url}}, reads=READS)
        ran = shell.under(options, [installed('node'), SCRIPT, named.url], seconds=SECONDS)
    assert ran.stderr.endswith(': 0 writes\n'), ran.stderr
    assert json.loads(ran.stdout) == json.loads(direct) == ['ok'] * 45
    assert named.by(lambda seen: (seen.target, seen.body)) == alone.by(lambda seen: (seen.target, seen.body))
    assert named.effects() == 72 and all(seen.get('Via') for seen in named.seen())
