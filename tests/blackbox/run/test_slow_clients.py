"""Clients that connect long before they send, as on a starved machine."""
import contextlib
import resource
import time

from harness.run import read_head


def test_slow_clients_are_served(shell, clock, plain, api):
    # A client may pause after it connects, after CONNECT, and after the TLS handshake.
    shell.use(clock)
    run = shell.open('--host', '127.0.0.1')
    host, secure = f'127.0.0.1:{plain.port}', f'127.0.0.1:{api.port}'
    with (run.send(b'') as new, run.tunnel(host) as tunnel,
          run.context().wrap_socket(run.tunnel(secure), server_hostname='127.0.0.1') as tls):
        clock.advance(90)
        time.sleep(1.2)  # both processes check their deadlines
        for sock, target, name in (new, f'http://{host}/a', host), (tunnel, '/b', host), (tls, '/c', secure):
            sock.sendall(f'POST {target} HTTP/1.1\r\nHost: {name}\r\nProxy-Authorization: {run.authorization}\r\n'
                         'Content-Length: 0\r\n\r\n'.encode())
            assert read_head(sock).startswith(b'HTTP/1.1 201 ')
    assert (plain.effects(), api.effects()) == (2, 1)


def test_full_listener(shell, clock, plain):
    # Silent connections make way when all places are taken, and the run says so.
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    shell.use(clock)
    run = shell.open('--host', '127.0.0.1')
    with contextlib.ExitStack() as sockets:
        sockets.enter_context(run.send(b''))
        assert run.curl(plain.url)[0] == 200
        clock.advance(11)
        for _ in range(1023):
            sockets.enter_context(run.send(b''))
        assert run.curl('-d', 'a=1', plain.url)[0] == 201
    assert 'slow to send a request' in shell.finish(run.process, '\n').stderr
