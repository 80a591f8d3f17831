"""Mocks of the agent's five APIs, on 127.0.0.1:9201 to 9205. None of them deduplicates.

Each port also serves:
    GET  /effects           the number of writes that each API has made
    POST /reset             forgets all writes
    POST /reset?fault=NAME  the same, and each API's next write meets that fault:
        slow                       it is made, and answered after six seconds
        error-before, error-after  it gets a 500, before or after it is made
        close-before, close-after  its connection is closed, before or after it is made
"""
import json
import threading
import time
from collections.abc import Callable
from datetime import datetime, timezone
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import NamedTuple, Optional
from urllib.parse import parse_qsl, urlsplit

Record = dict[str, object]

PORTS = {'refunds': 9201, 'messages': 9202, 'emails': 9203, 'deployments': 9204, 'issues': 9205}
# GitLab's MCP server rejects a response without these members.
ISSUE: Record = {
    'project_id': 1, 'description': '', 'state': 'opened', 'assignees': [], 'labels': [], 'milestone': None,
    'author': {'id': 1, 'username': 'support', 'name': 'Support', 'avatar_url': '', 'web_url': ''},
    'updated_at': '', 'closed_at': None, 'web_url': '',
}


class Fault(NamedTuple):
    makes_write: bool = True
    status: Optional[int] = 201  # None closes the connection
    wait: Callable[[], object] = lambda: None  # runs before the response


FAULTS = {
    'none': Fault(),
    'slow': Fault(wait=lambda: time.sleep(6)),
    'error-before': Fault(False, 500),
    'error-after': Fault(True, 500),
    'close-before': Fault(False, None),
    'close-after': Fault(True, None),
}


class Api(ThreadingHTTPServer):
    def __init__(self, name: str, apis: dict[str, 'Api']) -> None:
        super().__init__(('127.0.0.1', PORTS[name]), Handler)
        self.name, self.apis = name, apis
        self.records: list[Record] = []
        self.faults: list[Fault] = []  # one for each of the next writes
        self.last_id = 0
        self.lock = threading.Lock()

    def create(self, fields: Record) -> tuple[Optional[int], Record]:
        with self.lock:
            self.last_id += 1
            defaults: Record = {'iid': self.last_id, **ISSUE} if self.name == 'issues' else {}
            now = datetime.now(timezone.utc).isoformat(timespec='milliseconds')
            record: Record = {'id': self.last_id, **defaults, **fields, 'created_at': now}
            fault = self.faults.pop(0) if self.faults else Fault()
            if fault.makes_write:
                self.records.append(record)
        fault.wait()
        return fault.status, record if fault.status == 201 else {'message': 'Internal error'}


class Handler(BaseHTTPRequestHandler):
    server: Api

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        if url.path == '/effects':
            return self.respond(200, {name: len(api.records) for name, api in self.server.apis.items()})
        wanted = dict(parse_qsl(url.query))
        self.respond(200, {'data': [record for record in self.server.records if wanted.items() <= record.items()]})

    def do_POST(self) -> None:
        url = urlsplit(self.path)
        if url.path == '/reset':
            return self.reset(dict(parse_qsl(url.query)).get('fault', 'none'))
        try:
            fields = dict(json.loads(self.rfile.read(int(self.headers['Content-Length']))))
        except (TypeError, ValueError):
            return self.respond(400, {'message': 'The body must be a JSON object'})
        status, document = self.server.create(fields)
        if status:
            self.respond(status, document)

    def reset(self, fault: str) -> None:
        if fault not in FAULTS:
            return self.respond(400, {'message': f'fault must be one of: {", ".join(FAULTS)}'})
        for api in self.server.apis.values():
            api.records, api.faults = [], [FAULTS[fault]]
        self.respond(200, {'fault': fault})

    def respond(self, status: int, document: Record) -> None:
        body = json.dumps(document).encode() + b'\n'
        self.send_response_only(status)
        self.send_header('Date', self.date_time_string())
        self.send_header('Content-Type', 'application/json')
        self.send_header('Content-Length', str(len(body)))
        try:
            self.end_headers()
            self.wfile.write(body)
        except ConnectionError:
            pass  # the client timed out


def start() -> dict[str, Api]:
    apis: dict[str, Api] = {}
    for name in PORTS:
        apis[name] = Api(name, apis)
        threading.Thread(target=apis[name].serve_forever, args=(0.1,), daemon=True).start()
    return apis


if __name__ == '__main__':
    start()
    print(__doc__, flush=True)
    try:
        threading.Event().wait()
    except KeyboardInterrupt:
        pass
