"""Measures how a background gateway's CPU time and memory grow with its files, checkouts and open MCP calls."""
import contextlib
import json
import os
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import configuration
import services
from fleet import DEFERRED_WORK_S
from rounds import Sample

WARM_STARTS = 3
CHECKOUT_ACTIONS = 400
CALL_BYTES = 20_000
SERVER = Path(__file__).with_name('mcp') / 'issue_server.mjs'


class User:
    """A home directory with one data directory. Its only variables are PATH and HOME."""

    def __init__(self, binary: Path, folder: Path) -> None:
        self.binary, self.home = binary, Path(tempfile.mkdtemp(dir=folder))
        self.data = self.home / 'data'
        self.env = {'PATH': os.environ['PATH'], 'HOME': str(self.home)}

    def write(self, checkout: int, rules: str) -> Path:
        file = self.home / str(checkout) / 'counterfoil.yaml'
        file.parent.mkdir()
        file.write_text(f'version: 2\ndata: {self.data}\n{rules}')
        return file

    def run(self, file: Path) -> None:
        done = subprocess.run([self.binary, 'run', '--config', file, '--', 'true'], env=self.env, cwd=file.parent,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr

    def gateway(self) -> int:
        time.sleep(DEFERRED_WORK_S)
        return int((self.data / 'lock').read_text())

    def cpu_ms(self) -> float:
        return services.process_cpu_us(self.gateway()) / 1000

    def resident_mib(self) -> float:
        return int(Path(f'/proc/{self.gateway()}/status').read_text().split('VmRSS:')[1].split()[0]) / 1024

    def close(self) -> None:
        subprocess.run([self.binary, 'stop', '--data', self.data], env=self.env, capture_output=True, check=False)


def keyed_actions(count: int) -> str:
    return (f'upstreams: {{default: {{url: "{configuration.URL}"}}}}\nactions:\n'
            + configuration.actions(configuration.ACTIONS['business-key'], range(count)))


def starts(binary: Path, folder: Path, actions: int) -> Sample:
    """The gateway's CPU milliseconds for `run -- true` on a new store, and for each later one."""
    with contextlib.closing(User(binary, folder)) as user:
        file = user.write(0, keyed_actions(actions))
        user.run(file)
        first = user.cpu_ms()
        for _ in range(WARM_STARTS):
            user.run(file)
        return {'first': first, 'warm': (user.cpu_ms() - first) / WARM_STARTS}


def checkouts(binary: Path, folder: Path, count: int) -> Sample:
    """The gateway's memory after one run in each checkout has ended."""
    with contextlib.closing(User(binary, folder)) as user:
        for checkout in range(count):
            user.run(user.write(checkout, keyed_actions(CHECKOUT_ACTIONS)))
        return {'memory': user.resident_mib()}


class Issues(BaseHTTPRequestHandler):
    protocol_version, wbufsize = 'HTTP/1.1', -1
    titles: list[str]

    def do_POST(self) -> None:
        issue = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
        self.titles.append(issue['title'])
        body = json.dumps({**issue, 'id': len(self.titles)}).encode()
        self.send_response(201)
        self.send_header('Content-Type', 'application/json')
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass


@contextlib.contextmanager
def issue_tracker(titles: list[str]) -> Iterator[int]:
    server = type('Server', (ThreadingHTTPServer,), {'request_queue_size': 1024})
    with server(('127.0.0.1', 0), type('Handler', (Issues,), {'titles': titles})) as api:
        threading.Thread(target=api.serve_forever, daemon=True).start()
        yield api.server_address[1]
        api.shutdown()


def issue(number: int) -> dict[str, str]:
    """The bodies differ only at their ends, as those from one template do."""
    steps = (f'Step {n}: open valve {n % 7}, wait, and read the gauge at the tank. ' for n in range(CALL_BYTES // 50))
    return {'owner': 'shop', 'repo': 'app', 'title': f'Issue {number}',
            'body': ''.join(steps)[:CALL_BYTES] + str(number)}


def parallel_calls(binary: Path, folder: Path, count: int) -> Sample:
    """The gateway's CPU milliseconds for calls that are all open before their server makes the first write."""
    titles: list[str] = []
    with issue_tracker(titles) as port, contextlib.closing(User(binary, folder)) as user:
        file = user.write(0, f'mcp_servers: {{issues: {{profile: "gitea=127.0.0.1:{port}"}}}}\n')
        with subprocess.Popen([binary, 'mcp', '--config', file, '--name', 'issues', '--wrap', '--', 'node', SERVER,
                               f'http://127.0.0.1:{port}', str(count)], env=user.env, cwd=file.parent, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as wrapper:
            def ask(method: str, each: list[dict[str, Any]]) -> None:
                assert wrapper.stdout
                for id, params in enumerate(each):
                    print(json.dumps({'jsonrpc': '2.0', 'id': id, 'method': method, 'params': params}),
                          file=wrapper.stdin, flush=True)
                for _ in each:
                    reply = json.loads(wrapper.stdout.readline())
                    assert 'result' in reply and not reply['result'].get('isError'), reply

            ask('tools/list', [{}])
            before = user.cpu_ms()
            ask('tools/call', [{'name': 'create_issue', 'arguments': issue(n)} for n in range(count)])
            cpu = user.cpu_ms() - before
    assert len(titles) == len(set(titles)) == count, f'{len(titles)} effects of {count} calls'
    return {'cpu': cpu}
