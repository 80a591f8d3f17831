"""Clients of the proxy listener."""
import base64
import json
import ssl
import uuid

from .client import Connection
from .gate import config
from .ports import reserve

HOST = 'api.example.test'
ACTIONS = {
    'pay': {'route': 'POST /pay'},
    'bill': {'route': 'POST /bill', 'unique': {'by': ['invoice']}},
}


def proxy_config(upstream, default=(), tunnel=None, **sections):
    """HOST leads to `upstream`, which gets the further settings in `default`."""
    proxy = {'listen': f'127.0.0.1:{reserve()}', **({'tunnel': tunnel} if tunnel else {})}
    return config({'url': upstream.url, 'hosts': [HOST], **dict(default)},
                  **{'proxy': proxy, 'accounts': {'from': 'key'}, 'undeclared': 'record', 'actions': ACTIONS,
                     **sections})


class Proxy:
    """A gateway that was started with these settings."""

    def __init__(self, gate, settings):
        self.gate, self.settings = gate, settings
        self.port = int(settings['proxy']['listen'].rpartition(':')[2])
        self.url = f'http://127.0.0.1:{self.port}'

    def get(self, target, headers=()):
        with Connection(self.port) as connection:
            return connection.request('GET', target, headers)

    def ca(self):
        response = self.get('/.counterfoil/ca.pem')
        assert response.status == 200, response
        return response.body.decode()

    def context(self):
        context = ssl.create_default_context(cadata=self.ca())
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    def agent(self, account='shop', task=None, **key):
        """With a new key."""
        return Agent(self, self.gate.key(account, 'bot', **key), task)


class Agent:
    """One start of an agent. `task` is sent as `run --gateway` sends it."""

    def __init__(self, proxy, key, task=None, attempt=None):
        self.proxy, self.key, self.task = proxy, key, task
        self.attempt = str(uuid.uuid4()) if attempt is None else attempt
        pair = f'{self.attempt}:{key["key"]}'
        self.url = f'http://{pair}@127.0.0.1:{proxy.port}'
        self.lines = [('Proxy-Authorization', 'Basic ' + base64.b64encode(pair.encode()).decode())]
        self.lines += [('Counterfoil-Run-Task', task)] if task else []

    def restart(self, proxy=None):
        return Agent(proxy or self.proxy, self.key, self.task)

    def ask(self, authority, headers=()):
        """Sends CONNECT, and leaves its response unread."""
        connection = Connection(self.proxy.port)
        connection.send_request('CONNECT', authority, [*self.lines, *headers])
        return connection

    def refusal(self, authority=HOST + ':443'):
        with self.ask(authority) as connection:
            return connection.read_response()

    def tunnel(self, authority, headers=()):
        connection = self.ask(authority, headers)
        response = connection.read_response('HEAD')
        assert response.status == 200, response
        connection.host, _, connection.port = authority.rpartition(':')
        return connection

    def connect(self, host=HOST, port=443, context=None, headers=()):
        connection = self.tunnel(f'{host}:{port}', headers)
        connection.sock = (context or self.proxy.context()).wrap_socket(connection.sock, server_hostname=host)
        return connection

    def begin(self, path='/pay', headers=(), method='POST', **body):
        connection = self.connect()
        connection.send_request(method, path, [('Content-Type', 'application/json'), *dict(headers).items()],
                                json.dumps({'invoice': 'A', **body}).encode() if method == 'POST' else None)
        return connection

    def send(self, *arguments, **body):
        """The ID that was created, or the problem type, or else the status. Keeps the response in `last`."""
        with self.begin(*arguments, **body) as connection:
            self.last = response = connection.read_response()
        return response.slug or json.loads(response.body or '{}').get('id', response.status)
