"""A response that arrives while the gateway is frozen counts, although the timeout has passed when it is read."""
import contextlib
import os
import signal
import time

import pytest

from harness.gate import config
from harness.keyless import Keyless, assert_ran
from harness.mcp import outcome
from harness.mcp_http import Site
from harness.upstream import Upstream, answer
from harness.waiting import eventually


@contextlib.contextmanager
def frozen(gate, clock):
    os.kill(gate.pid, signal.SIGSTOP)
    os.waitid(os.P_PID, gate.pid, os.WSTOPPED)
    try:
        yield
        time.sleep(1)  # for the response to arrive
        clock.advance(40)
    finally:
        os.kill(gate.pid, signal.SIGCONT)


@pytest.mark.parametrize('scheme', ['http', 'https'])
def test_api(request, start_gate, clock, certs, account, path, token, scheme):
    upstream = Upstream(certs.server() if scheme == 'https' else None)
    request.addfinalizer(upstream.stop)
    roots = {'ca_file': str(certs.ca)} if upstream.tls else {}
    gate = start_gate(config=config({'url': upstream.url, 'timeout': '30s', **roots}), env=clock.env)
    client, key = Keyless(gate, upstream, account, path), {'Idempotency-Key': token}
    connection, hold = client.start(then=answer(body=b'x' * 500_000), headers=key)
    with connection:
        with frozen(gate, clock):
            hold.release()
        assert_ran(connection.read_response())
    assert (client.write(headers=key).outcome, client.effects) == ('replayed', 1)


@pytest.mark.parametrize('server', ['child', 'remote'])
def test_mcp_server(request, tmp_path, clock, server):
    site = Site(tmp_path)
    request.addfinalizer(site.stop)
    site.use(clock)
    call = site.start(mcp={'timeout': '30s'}).client(server).begin(hold=1)
    eventually(site.effects)
    with frozen(site.gate, clock):
        site.release()
    assert (outcome(call.result()), site.effects()) == ('created', 1)
