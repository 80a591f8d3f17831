"""A user of `init` and `drill -- COMMAND`, and an API that keeps its own count for each run."""
import collections
import http.server
import json
import os
import subprocess
import threading
import urllib.parse

import yaml

from harness.gate import BINARY
from harness.run import INHERITED

SECONDS = 300
PAY = 'POST /v1/payments'
# `post` tries twice.
PRELUDE = '''set -e
send() { path=$1 body=$2; shift 2; curl -fsS "$API$path" --json "$body" "$@"; }
post() { send "$@" || send "$@"; }
'''
PAYS_TWO = '''for n in 1 2; do post /v1/payments '{"invoice": "INV-'$n'", "customer": "acme"}'; done\n'''
Write = collections.namedtuple('Write', 'path body headers')


class Handler(http.server.BaseHTTPRequestHandler):
    def respond(self, status, value):
        body = json.dumps(value).encode()
        self.send_response_only(status)
        self.send_header('Content-Type', 'application/json')
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        url = urllib.parse.urlsplit(self.path)
        if url.path == '/reset':
            self.server.runs.append([])
        wanted = dict(urllib.parse.parse_qsl(url.query))
        made = [json.loads(write.body) for write in self.server.runs[-1] if write.path == url.path]
        self.respond(200, {'data': [body for body in made if wanted.items() <= body.items()]})

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get('Content-Length', 0))).decode()
        writes, key = self.server.runs[-1], self.headers.get('Dedup-Key')
        if 'declined' in body:
            return self.respond(200, {'ok': False})
        if not key or all(write.headers.get('Dedup-Key') != key for write in writes):
            writes.append(Write(self.path, body, dict(self.headers)))
        if '"tools/call"' in body:
            return self.respond(200, {'jsonrpc': '2.0', 'id': json.loads(body)['id'], 'result': {'content': []}})
        return self.respond(303 if self.path == '/form' else 201, {'id': len(writes), 'data': {'made': True}})

    do_PUT = do_POST


class Api(http.server.ThreadingHTTPServer):
    """Executes every write, once for each Dedup-Key. GET searches them, and GET /reset starts another run."""

    def __init__(self):
        super().__init__(('127.0.0.1', 0), Handler)
        self.runs, self.host = [[]], f'127.0.0.1:{self.server_port}'
        self.url = f'http://{self.host}'
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def counts(self, path='/v1/payments'):
        return [sum(write.path == path for write in run) for run in self.runs[1:]]


class User:
    def __init__(self, home):
        self.home, self.file, self.temporary = home, home / 'counterfoil.yaml', home / 'tmp'
        self.temporary.mkdir()
        self.api = Api()
        self.variables = {name: os.environ[name] for name in INHERITED if name in os.environ}
        self.variables.update(HOME=str(home), TMPDIR=str(self.temporary), API=self.api.url, COUNTERFOIL=str(BINARY))
        self.reset = f'curl -fs {self.api.url}/reset'

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for socket in self.home.rglob('gate.sock'):
            self.run('stop', '--data', socket.parent)
        self.api.shutdown()
        self.api.server_close()
        assert not list(self.temporary.glob('counterfoil-drill-*'))

    def run(self, *arguments, **options):
        ran = subprocess.run([BINARY, *arguments], cwd=self.home, env=self.variables, capture_output=True, text=True,
                             timeout=SECONDS, **(options or {'stdin': subprocess.DEVNULL}))
        print(ran.stdout[:6000], ran.stderr)
        return ran

    def configure(self, pay=None, upstream=None, **settings):
        self.file.write_text(yaml.safe_dump({
            'undeclared': 'record', 'version': 2,
            'upstreams': {'default': {'url': self.api.url, 'hosts': [self.api.host], **(upstream or {})}},
            'actions': {} if pay is None else {'pay': {'route': PAY, **pay}}, **settings}))

    def init(self, *options, script=PAYS_TWO, **more):
        return self.run('init', '--host', self.api.host, *options, '--', *command_of(script), **more)

    def drill(self, cases='', *options, script=PAYS_TWO):
        """Adds the report's `cases` and `results` to the completed process, whose output is the table."""
        report = self.home / 'report.json'
        ran = self.run('drill', '--config', self.file, '--reset', self.reset, '--report', 'table',
                       '--report', f'json={report}', *[f'--case={case}' for case in cases.split()], *options,
                       '--', *command_of(script))
        ran.cases = [case for route in json.loads(report.read_text())['scenarios'] for case in route['cases']]
        ran.results = [case['result'] for case in ran.cases]
        ran.counts = [case['effects']['after'] for case in ran.cases]
        return ran


def command_of(script):
    return ['sh', '-c', PRELUDE + script] if isinstance(script, str) else script
