"""Requests to a model under `counterfoil run`. The unit tests of named_read cover the vendors' formats."""
import json
import socket
import threading

import pytest

from harness.run import Shell, UserProxy, read_head, read_summary
from harness.upstream import Exchange, Upstream, behaviour
from harness.waiting import WAIT_SECONDS

HOST = ('--host', '127.0.0.1')
PATH = '/v1/messages'


def prompt(text: str = 'hi', **fields: object) -> str:
    return json.dumps({'model': 'm', 'messages': [{'role': 'user', 'content': text}], **fields})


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


def test_model_hosts_are_not_suggested(shell: Shell, user_proxy: UserProxy) -> None:
    """The user's proxy refuses them, so no connection leaves this machine."""
    def report(*hosts: str) -> list[str]:
        ran = shell.under((), ('curl', '-s', *(f'https://{host}' for host in hosts)),
                          env={'HTTPS_PROXY': user_proxy.url.replace('ann', 'bob')})
        return read_summary(ran.stderr)[1]

    models = ('api.openai.com', 'api.anthropic.com', 'a.openai.azure.com', 'us-east5-aiplatform.googleapis.com',
              'bedrock-runtime.us-east-1.amazonaws.com')
    assert report(*models) == ['The command contacted only the hosts of model APIs.']
    assert len(user_proxy.targets()) == len(models)
    assert report(*models, 'api.example.test')[1:] == ['api.example.test  --host api.example.test']
