"""A client that sends no idempotency key, and that can wait for a response or leave without it."""
import json

from .gate import config, head_lines
from .upstream import Hold, held
from .waiting import eventually


class Keyless:
    """One account's requests. The default is POST PATH with the body {"name": "a"}."""

    def __init__(self, gate, upstream, account, path, method='POST'):
        self.method = method
        self.gate, self.upstream, self.account, self.path = gate, upstream, account, path

    def send(self, path=None, method=None, headers=(), body=None, name='a'):
        """Sends a request on a new connection, which it returns."""
        value = {'name': name} if body is None else None
        connection = self.gate.connect()
        connection.send_request(method or self.method, path or self.path,
                                head_lines(None, self.account, headers, value),
                                body if value is None else json.dumps(value).encode())
        return connection

    def write(self, *arguments, **options):
        with self.send(*arguments, **options) as connection:
            return connection.read_response()

    def start(self, path=None, then=None, **options):
        """Returns the connection and the Hold of a request that the upstream is working on."""
        hold = Hold()
        self.upstream.plan(path or self.path, held(hold, then) if then else held(hold))
        connection = self.send(path, **options)
        hold.wait_entered()
        return connection, hold

    def lose(self, path=None, then=None, **options):
        """The client leaves, and then the upstream responds. Returns the operation."""
        connection, hold = self.start(path, then, **options)
        connection.close()
        hold.release()
        return self.settled()

    def settled(self):
        """Waits until the gateway's newest operation is no longer running, and returns it."""
        def look():
            newest = self.gate.operator('/api/operations?limit=1').json()['operations'][0]
            return newest['state'] != 'running' and newest
        return eventually(look, what='the end of the operation')

    @property
    def effects(self):
        return self.upstream.effects(self.path)


def by_content(upstream, **sections):
    """Settings in which the content of each POST to /v1/NAME is its business key."""
    return config(upstream, version=2, accounts={'from': 'credential'},
                  actions={'write': {'route': 'POST /v1/{name}', 'unique': {'per': 'content'}}}, **sections)


def assert_ran(response):
    assert (response.status, response.outcome) == (201, 'created'), response


def assert_replayed(response):
    assert (response.status, response.outcome) == (201, 'replayed'), response
    assert response.one('Idempotent-Replayed') == 'true'


def assert_stopped(response, slug):
    assert (response.status, response.slug) == (409, slug), response
