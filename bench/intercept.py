"""Measures `counterfoil run`: start-up, its hooks, a write, an MCP call, a tunnel and memory. Use `make bench-run`.

The upstream is nginx over HTTPS. Writes are compared with a direct connection and with nginx as a TLS proxy, which
records nothing, in alternating rounds. Each write has a business key, and the upstream's log counts the effects.
A remote MCP call is compared with a plain write that gets the same response.
"""
import argparse
import base64
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import shutil
import signal
import socket
import ssl
import statistics
import subprocess
import tempfile
import time
import urllib.parse
from collections.abc import Callable, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[1]
ROUNDS, WRITES, STARTS, DOWNLOAD_BYTES, WAIT_S = 5, 400, 7, 512 * 2**20, 60
HOOK_STARTS = 25
# For each runtime: the variable that loads its hook, a program that does nothing, and one that loads what is patched.
HOOKS = {
    'node': ('NODE_OPTIONS', '-e', '0', 'require("https"); require("child_process"); require("worker_threads")'),
    'python3': ('PYTHONPATH', '-c', 'pass', 'import ssl, urllib.request'),
}
NUMBERS = itertools.count()
HEADERS = {'Content-Type': 'application/json', 'Authorization': 'Bearer bench'}
MCP_HEADERS = {**HEADERS, 'Accept': 'application/json, text/event-stream', 'MCP-Protocol-Version': '2025-11-25'}
CALL_EXTRA_MAX_MS = 1
# For each kind of request: its path and headers.
CALLS = {
    'plain write': ('/tracker/issues', HEADERS),
    'MCP call, JSON': ('/tracker/json', MCP_HEADERS),
    'MCP call, SSE and session': ('/tracker/sse', {**MCP_HEADERS, 'Mcp-Session-Id': 'bench'}),
}
FILE = """version: 2
upstreams: {default: {url: "URL"}, json: {url: "URL/tracker/json"}, sse: {url: "URL/tracker/sse"}}
mcp_servers: {json: {upstream: json}, sse: {upstream: sse}}
actions:
  issues: {route: POST /issues, unique: {by: [title]}}
  tracker: {route: POST /tracker/issues, unique: {by: [/params/arguments/title]}}
  json: {tool: json/create_issue, unique: {by: [title]}}
  sse: {tool: sse/create_issue, unique: {by: [title]}}
"""
NGINX = """
daemon off;
pid nginx.pid;
worker_processes 2;
events {{}}
http {{
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi;
  uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  ssl_certificate cert.pem; ssl_certificate_key key.pem; ssl_protocols TLSv1.3;
  access_log off;
  map $request_body $call_id {{ '~"id": ?([^,}}]+)' $1; }}
  keepalive_requests 1000000;
  log_format bare $request_uri;
  upstream api {{ server 127.0.0.1:{proxied}; keepalive 4; keepalive_requests 1000000; }}
  server {{
    listen 127.0.0.1:{api} ssl;
    root .;
    location /issues {{ access_log effects.log bare; default_type application/json; return 201 '{{"id":1}}'; }}
    # nginx reads a body only to proxy it, so echoing the JSON-RPC id takes a second hop.
    location /tracker/ {{
      access_log calls.log bare;
      proxy_pass https://api/reply/; proxy_http_version 1.1; proxy_set_header Connection "";
      proxy_ssl_protocols TLSv1.3; proxy_set_header Call-Id $call_id;
    }}
    set $reply '{{"jsonrpc":"2.0","id":$http_call_id,"result":{{"content":[{{"type":"text","text":"Created"}}]}}}}';
    location /reply/ {{ default_type application/json; return 200 $reply; }}
    location /reply/sse {{ default_type text/event-stream; return 200 'data: $reply\\n\\n'; }}
  }}
  server {{
    listen 127.0.0.1:{peer} ssl;
    location / {{
      proxy_pass https://api; proxy_http_version 1.1; proxy_set_header Connection ""; proxy_ssl_protocols TLSv1.3;
    }}
  }}
}}
"""


def free_port() -> int:
    with socket.create_server(('127.0.0.1', 0)) as server:
        return int(server.getsockname()[1])


def memory_mib(pid: int) -> float:
    """The peak resident size."""
    return int(pathlib.Path(f'/proc/{pid}/status').read_text().split('VmHWM:')[1].split()[0]) / 1024


def run_memory_mib(pid: int) -> float:
    """Of the run and its child, which serves the proxy. The pages that they share count twice."""
    children = pathlib.Path(f'/proc/{pid}/task/{pid}/children').read_text().split()
    return sum(memory_mib(each) for each in (pid, *map(int, children)))


def process_ms(argv: list[str], env: dict[str, str]) -> float:
    began = time.perf_counter()
    subprocess.run(argv, env=env, check=True, capture_output=True)
    return (time.perf_counter() - began) * 1000


def print_latencies(title: str, samples: dict[str, list[float]]) -> None:
    """Each median is also compared with the first."""
    baseline = statistics.median(next(iter(samples.values())))
    for name, times in samples.items():
        median = statistics.median(times)
        print(f'{title}, {name}: median {median:.2f} ms ({median - baseline:+.2f}), '
              f'p99 {statistics.quantiles(times, n=100)[98]:.2f} ms')


class Bench:
    def __init__(self, binary: pathlib.Path, folder: pathlib.Path, text: str = FILE) -> None:
        self.binary, self.folder, self.api, self.peer = binary, folder, free_port(), free_port()
        self.env = {'PATH': os.environ['PATH'], 'HOME': str(folder), 'SSL_CERT_FILE': str(folder / 'cert.pem')}
        file = folder / 'counterfoil.yaml'
        file.write_text(text.replace('URL', f'https://localhost:{self.api}'))
        self.rules = ['--config', str(file), '--host', 'localhost']

    @contextlib.contextmanager
    def nginx(self, proxied: int = 0) -> Iterator[None]:
        """Its proxy leads to the port `proxied`, or else to its own API."""
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1',
                        '-nodes', '-keyout', 'key.pem', '-out', 'cert.pem', '-subj', '/CN=bench', '-addext',
                        'subjectAltName=DNS:localhost,IP:127.0.0.1'], cwd=self.folder, check=True, capture_output=True)
        self.folder.chmod(0o755)
        with (self.folder / 'download').open('wb') as file:
            file.truncate(DOWNLOAD_BYTES)
        (self.folder / 'nginx.conf').write_text(NGINX.format(api=self.api, peer=self.peer, proxied=proxied or self.api))
        program = shutil.which('nginx') or '/usr/sbin/nginx'
        with subprocess.Popen([program, '-p', self.folder, '-c', 'nginx.conf', '-e', 'stderr']) as process:
            try:
                for _ in range(WAIT_S * 10):
                    with contextlib.suppress(ConnectionRefusedError):
                        socket.create_connection(('127.0.0.1', self.peer)).close()
                        break
                    time.sleep(0.1)
                yield
            finally:
                process.terminate()

    def argv(self, data: str, *command: str, options: tuple[str, ...] = ()) -> list[str]:
        return [str(self.binary), 'run', '--data', str(self.folder / data), *self.rules, *options, '--', *command]

    def gateway(self, data: str) -> int:
        return int((self.folder / data / 'lock').read_text())

    def stop_gateway(self, data: str) -> None:
        os.kill(self.gateway(data), signal.SIGTERM)
        subprocess.run(['flock', '--timeout', str(WAIT_S), self.folder / data / 'lock', 'true'], check=True)

    def report_start(self) -> None:
        samples: dict[str, list[float]] = {'new data directory': [], 'gateway running': [], 'gateway stopped': []}
        for data in (f'start{number}' for number in range(STARTS)):
            for kind, times in samples.items():
                times.append(process_ms(self.argv(data, 'true'), self.env))
                if kind != 'new data directory':
                    self.stop_gateway(data)
        for kind, times in samples.items():
            print(f'`run -- true`, {kind}: median {statistics.median(times):.0f} ms, slowest {max(times):.0f} ms')

    def report_hooks(self, env: dict[str, str]) -> None:
        """Node.js may read NODE_EXTRA_CA_CERTS at its start, so the run's other variables are shown apart."""
        for runtime, (variable, flag, *programs) in HOOKS.items():
            unhooked = {name: value for name, value in env.items() if name != variable}
            for kind, program in zip(('empty program', 'with its HTTPS modules'), programs):
                rounds = [[process_ms([runtime, flag, program], each) for each in (self.env, unhooked, env)]
                          for _ in range(HOOK_STARTS)]
                direct, without, hooked = (statistics.median(times) for times in zip(*rounds))
                print(f'{runtime}, {kind}: starts in {direct:.0f} ms; the hook adds {hooked - without:.1f} ms, '
                      f'the other variables {without - direct:.1f} ms')

    def connect(self, port: int, env: dict[str, str]) -> http.client.HTTPSConnection:
        context = ssl.create_default_context(cafile=env['SSL_CERT_FILE'])
        if 'HTTPS_PROXY' not in env:
            return http.client.HTTPSConnection('localhost', port, context=context, timeout=WAIT_S)
        proxy = urllib.parse.urlsplit(env['HTTPS_PROXY'])
        connection = http.client.HTTPSConnection('127.0.0.1', proxy.port, context=context, timeout=WAIT_S)
        credentials = base64.b64encode(f'{proxy.username}:{proxy.password}'.encode()).decode()
        connection.set_tunnel('localhost', port, {'Proxy-Authorization': f'Basic {credentials}'})
        return connection

    def write_ms(self, port: int, env: dict[str, str]) -> list[float]:
        """The first write opens the connections, and is not counted."""
        times = []
        with contextlib.closing(self.connect(port, env)) as connection:
            for _ in range(WRITES + 1):
                body, began = b'{"title":"issue %d"}' % next(NUMBERS), time.perf_counter()
                connection.request('POST', '/issues', body, HEADERS)
                response = connection.getresponse()
                assert (response.status, response.read()) == (201, b'{"id":1}')
                times.append((time.perf_counter() - began) * 1000)
        return times[1:]

    def report_writes(self, env: dict[str, str]) -> None:
        routes = {'direct': (self.api, self.env), 'nginx proxy': (self.peer, self.env), 'run': (self.api, env)}
        samples: dict[str, list[float]] = {name: [] for name in routes}
        for _, name in itertools.product(range(ROUNDS), routes):
            samples[name] += self.write_ms(*routes[name])
        time.sleep(0.2)  # nginx logs a request after its response
        assert len((self.folder / 'effects.log').read_text().splitlines()) == next(NUMBERS)
        print_latencies('keep-alive write', samples)

    def call_ms(self, path: str, headers: dict[str, str], env: dict[str, str]) -> list[float]:
        """Each MCP result must name its operation, which shows that the call was protected."""
        times, is_mcp = [], 'MCP-Protocol-Version' in headers
        envelope = {'jsonrpc': '2.0', 'method': 'tools/call'} if is_mcp else {}
        with contextlib.closing(self.connect(self.api, env)) as connection:
            for number in itertools.islice(NUMBERS, WRITES + 1):
                params = {'name': 'create_issue', 'arguments': {'title': f'issue {number}'}}
                body, began = json.dumps({**envelope, 'id': number, 'params': params}).encode(), time.perf_counter()
                connection.request('POST', path, body, headers)
                reply = connection.getresponse().read()
                times.append((time.perf_counter() - began) * 1000)
                assert b'"Created"' in reply and (b'"outcome":"created"' in reply) == is_mcp, reply
        return times[1:]

    def report_calls(self, env: dict[str, str]) -> None:
        samples: dict[str, list[float]] = {name: [] for name in CALLS}
        for _, name in itertools.product(range(ROUNDS), CALLS):
            samples[name] += self.call_ms(*CALLS[name], env)
        time.sleep(0.2)  # nginx logs a request after its response
        assert len((self.folder / 'calls.log').read_text().splitlines()) == ROUNDS * len(CALLS) * (WRITES + 1)
        print_latencies('under run', samples)
        plain, *calls = (statistics.median(times) for times in samples.values())
        print(f'target of at most {CALL_EXTRA_MAX_MS} ms more for a call:',
              'met' if max(calls) - plain <= CALL_EXTRA_MAX_MS else 'missed')

    def download_rate(self, env: dict[str, str]) -> float:
        """127.0.0.1 is not the intercepted name, so a run tunnels it."""
        printed = subprocess.check_output(['curl', '-sSf', '-o', os.devnull, '-w', '%{size_download} %{time_total}',
                                           f'https://127.0.0.1:{self.api}/download'], env=env, timeout=WAIT_S).split()
        assert int(printed[0]) == DOWNLOAD_BYTES
        return DOWNLOAD_BYTES / float(printed[1]) / 2**20

    def report_tunnel(self, env: dict[str, str]) -> None:
        env = {**env, 'NO_PROXY': '', 'no_proxy': ''}  # the run exempts loopback
        rounds = [(self.download_rate(self.env), self.download_rate(env)) for _ in range(ROUNDS)]
        direct, tunnelled = (statistics.median(rates) for rates in zip(*rounds))
        print(f'download: direct {direct:.0f} MiB/s, tunnelled {tunnelled:.0f} MiB/s ({tunnelled / direct:.0%})')

    def report_run(self, *reports: Callable[[dict[str, str]], None]) -> None:
        with subprocess.Popen(self.argv('data', 'sh', '-c', 'env; echo; cat'), env=self.env, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as run:
            assert run.stdout
            env = dict(line.rstrip('\n').split('=', 1) for line in itertools.takewhile(str.strip, run.stdout))
            try:
                for report in reports:
                    report(env)
                print(f'peak memory: gateway {memory_mib(self.gateway("data")):.0f} MiB, '
                      f'run {run_memory_mib(run.pid):.0f} MiB', flush=True)
            finally:
                self.stop_gateway('data')


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument('--binary', type=pathlib.Path, default=ROOT / 'build/counterfoil')
    parser.add_argument('--directory', help='where the data directories go; it should be on a real disk')
    parser.add_argument('--calls', action='store_true', help='measure only the remote MCP calls')
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix='counterfoil-bench-', dir=options.directory) as folder:
        bench = Bench(options.binary.resolve(), pathlib.Path(folder).resolve())
        with bench.nginx():
            if options.calls:
                bench.report_run(bench.report_calls)
            else:
                bench.report_start()
                bench.report_run(bench.report_hooks, bench.report_writes, bench.report_calls, bench.report_tunnel)


if __name__ == '__main__':
    main()
