"""Many requests in flight from one thread."""
import resource
import select

from .gate import head_lines
from .waiting import eventually

JSON = [('Content-Type', 'application/json')]


def metric(gate, name):
    lines = gate.operator('/metrics').body.decode().splitlines()
    return int(next(line for line in lines if line.startswith(f'counterfoil_{name} ')).split()[1])


class Burst:
    """POSTs with the keys ACCOUNT-0, ACCOUNT-1 and so on, or all with `key`, each on its own connection."""

    def __init__(self, gate, path, count, account='busy', body=b'{}', headers=(), key=None, **options):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        self.keys = [key or f'{account}-{n}' for n in range(count)]
        self.connections = []
        for each in self.keys:
            lines = head_lines(None, account, [*JSON, *headers, *gate.write_lines(each)])
            self.connections.append(gate.connect(**options))
            self.connections[-1].send_request('POST', path, lines, body)

    def answered(self):
        poll = select.poll()
        for connection in self.connections:
            poll.register(connection.sock, select.POLLIN)
        return len(poll.poll(0))

    def wait_placed(self, upstream, path):
        """Until each request has been rejected or is held at the upstream."""
        eventually(lambda: self.answered() + upstream.effects(path) == len(self.keys), 120)

    def responses(self):
        try:
            return [connection.read_response('POST') for connection in self.connections]
        finally:
            for connection in self.connections:
                connection.close()
