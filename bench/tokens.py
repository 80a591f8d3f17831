"""Measures how long `counterfoil run` delays a model's streamed tokens. Use `make bench-run`.

A process streams events over HTTPS, each with the time at which it was sent. They are read directly, through nginx
without buffering and under a run, in alternating rounds. Exits 1 if the run's median is over 1 ms above nginx's.
"""
import argparse
import contextlib
import http.server
import itertools
import json
import multiprocessing
import pathlib
import ssl
import statistics
import subprocess
import sys
import tempfile
import time

from intercept import ROOT, Bench

TOKENS, GAP_S, ALLOWED_MS = 50, 0.005, 1
PROMPT = json.dumps({'model': 'm', 'stream': True, 'messages': [{'role': 'user', 'content': 'word ' * 2000}]}).encode()


class Model(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    disable_nagle_algorithm = True

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers['Content-Length']))
        self.wfile.write(b'HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n'
                         b'X-Accel-Buffering: no\r\n\r\n')
        for _ in range(TOKENS):
            time.sleep(GAP_S)
            event = b'data: %d\n\n' % time.monotonic_ns()
            self.wfile.write(b'%x\r\n%s\r\n' % (len(event), event))
        self.wfile.write(b'0\r\n\r\n')


def serve(server: http.server.HTTPServer, folder: pathlib.Path) -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / 'cert.pem', folder / 'key.pem')
    server.socket = context.wrap_socket(server.socket, server_side=True)
    server.serve_forever()


def delays_ms(bench: Bench, port: int, env: dict[str, str]) -> list[float]:
    with contextlib.closing(bench.connect(port, env)) as connection:
        connection.request('POST', '/v1/chat/completions', PROMPT, {'Content-Type': 'application/json'})
        assert isinstance(connection.sock, ssl.SSLSocket)
        is_intercepted = "'bench'" not in str(connection.sock.getpeercert())  # else it has the server's certificate
        response = connection.getresponse()
        delays = [(time.monotonic_ns() - int(line.split()[1])) / 1e6 for line in response if line.strip()]
    assert len(delays) == TOKENS and is_intercepted == ('HTTPS_PROXY' in env)
    return delays


def measure(bench: Bench, port: int, rounds: int) -> dict[str, list[float]]:
    with subprocess.Popen(bench.argv('data', 'sh', '-c', 'env; echo; cat'), env=bench.env, text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as run:
        assert run.stdout
        env = dict(line.rstrip('\n').split('=', 1) for line in itertools.takewhile(str.strip, run.stdout))
        routes = {'direct': (port, bench.env), 'nginx proxy': (bench.peer, bench.env), 'run': (port, env)}
        samples: dict[str, list[float]] = {name: [] for name in routes}
        try:
            for _, name in itertools.product(range(rounds), routes):
                samples[name] += delays_ms(bench, *routes[name])
        finally:
            bench.stop_gateway('data')
    return samples


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=pathlib.Path, default=ROOT / 'build/counterfoil')
    parser.add_argument('--rounds', type=int, default=20)
    options = parser.parse_args()
    with (tempfile.TemporaryDirectory(prefix='counterfoil-bench-') as folder,
          http.server.ThreadingHTTPServer(('127.0.0.1', 0), Model) as server):
        bench = Bench(options.binary.resolve(), pathlib.Path(folder).resolve())
        with bench.nginx(proxied=server.server_port):
            multiprocessing.get_context('fork').Process(target=serve, args=(server, bench.folder), daemon=True).start()
            samples = measure(bench, server.server_port, options.rounds)
    for name, times in samples.items():
        print(f'streamed token, {name}: median {statistics.median(times):.2f} ms, '
              f'p99 {statistics.quantiles(times, n=100, method="inclusive")[98]:.2f} ms')
    excess = statistics.median(samples['run']) - statistics.median(samples['nginx proxy'])
    print(f'run minus nginx: {excess:+.2f} ms; the limit is {ALLOWED_MS} ms')
    sys.exit(excess > ALLOWED_MS)


if __name__ == '__main__':
    main()
