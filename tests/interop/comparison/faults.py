"""An HTTPS reverse proxy that injects one fault into the first request that matches a pattern."""
import contextlib
import dataclasses
import http.client
import http.server
import re
import threading
import time

SECONDS = 120
HOP_BY_HOP = {'connection', 'keep-alive', 'transfer-encoding', 'content-length', 'expect', 'host'}


@dataclasses.dataclass(frozen=True)
class Fault:
    name: str
    executes: bool  # the server gets the request
    status: int = 0  # the response, in place of the server's; without one, the connection is closed
    seconds_late: int | None = None  # the client times out, and the server's response follows this much later

    @property
    def may_have_executed(self):
        """As far as a client or the gateway can tell."""
        return self.status != 429


FAULTS = (
    Fault('timeout', True, seconds_late=0),
    Fault('timeout-in-flight', True, seconds_late=3),  # unless the machine is busy, the retry comes first
    Fault('lost-request', False),
    Fault('lost-response', True),
    Fault('429', False, 429),
    Fault('500-before', False, 500),
    Fault('500-after', True, 500),
    Fault('503-before', False, 503),
    Fault('503-after', True, 503),
)


class FaultProxy(http.server.ThreadingHTTPServer):
    """`pattern` is matched against "METHOD target X-Amz-Target".

    For a timeout, the server's response is held until `give_up()` has ended the client.
    """

    def __init__(self, backend, certs, fault, pattern, give_up):
        super().__init__(('127.0.0.1', 0), Handler)
        self.backend, self.tls = backend, certs.server()
        self.fault, self.pattern, self.give_up = fault, pattern, give_up
        self.requests = []  # the lines that are matched
        self.has_fired = False
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def finish_request(self, request, client_address):
        with contextlib.suppress(OSError), self.tls.wrap_socket(request, server_side=True) as connection:
            Handler(connection, client_address, self)

    def fault_for(self, line):
        with self.lock:
            self.requests.append(line)
            if not self.fault or self.has_fired or not re.match(self.pattern, line):
                return None
            self.has_fired = True
            return self.fault


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = 'HTTP/1.1'
    disable_nagle_algorithm = True

    def relay(self):
        body = self.read_body()
        line = f'{self.command} {self.path} {self.headers.get("X-Amz-Target", "")}'.strip()
        fault = self.server.fault_for(line)
        if not fault:
            self.respond(*self.forward(body))
            return
        response = self.forward(body) if fault.executes else None
        if fault.seconds_late is not None:
            self.server.give_up()
            time.sleep(fault.seconds_late)
            self.respond(*response)
        elif fault.status:
            wait = [] if fault.may_have_executed else [('Retry-After', '1')]
            self.respond(fault.status, [('Content-Type', 'text/plain'), *wait], b'Injected fault\n')
        else:
            self.close_connection = True

    do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = do_PROPFIND = do_MKCOL = relay

    def read_body(self):
        if self.headers.get('Transfer-Encoding') != 'chunked':
            return self.rfile.read(int(self.headers.get('Content-Length', 0)))
        body = b''
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size + 2)[:size]
        self.rfile.readline()
        return body

    def forward(self, body):
        backend = self.server.backend
        if backend.tls:
            connection = http.client.HTTPSConnection('127.0.0.1', backend.port, timeout=SECONDS, context=backend.tls)
        else:
            connection = http.client.HTTPConnection('127.0.0.1', backend.port, timeout=SECONDS)
        with contextlib.closing(connection):
            connection.request(self.command, self.path, body or None, dict(end_to_end(self.headers)))
            response = connection.getresponse()
            return response.status, end_to_end(response.headers), response.read(), response.getheader('Content-Length')

    def respond(self, status, headers, body, length=None):
        self.send_response_only(status)
        for name, value in headers:
            self.send_header(name, value)
        if status not in (204, 304):
            self.send_header('Content-Length', length or len(body))  # they differ for HEAD
        self.end_headers()
        self.wfile.write(body)


def end_to_end(headers):
    return [(name, value) for name, value in headers.items() if name.lower() not in HOP_BY_HOP]
