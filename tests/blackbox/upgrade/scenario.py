"""The configuration and requests shared by the upgrade tests and the script that records their fixture."""
import errno
import pathlib
import socket

from harness.rules import money, needed, ruled
from harness.upstream import Upstream
from harness.waiting import eventually

# By the commit of the release that wrote them: 0.1.0 with SQLite schema 8, 0.2.0 with 9, and 0.3.0 with 10.
FIXTURES = {'4d10b92': pathlib.Path(__file__).with_name('released.tar.xz'),
            'a91b8186': pathlib.Path(__file__).with_name('released-0.2.0.tar.xz'),
            'c59dc684': pathlib.Path(__file__).with_name('released-0.3.0.tar.xz')}

# A stored approval is bound to the upstream's URL, so the port is fixed. It is below the ephemeral range.
UPSTREAM_PORT = 28419
ORIGIN = f'127.0.0.1:{UPSTREAM_PORT}'

# Release 0.1.0 stored all but the first under the empty account.
CALLERS = {
    'bearer': {'Authorization': 'Bearer upgrade-test-bearer'},
    'api-key': {'X-Api-Key': 'upgrade-test-api-key'},
    'cookie': {'Cookie': 'session=upgrade-test-session'},
    'anonymous': {},
}

NAMED = {'name': needed(pattern='^[[:alnum:]-]+$')}
CONFIG = ruled(f'http://127.0.0.1:{UPSTREAM_PORT}', {
    'payments': {'route': 'POST /payments', 'fields': {**NAMED, **money()}, 'unique': {'by': ['name']},
                 'opens_budget': {'id': 'response/id', 'amount': 'amount'}},
    'refunds': {'route': 'POST /refunds', 'fields': {**NAMED, **money()},
                'budget': {'of': 'name', 'amount': 'amount', 'if_unknown': 'allow'}},
    'deployments': {'route': 'POST /deployments', 'fields': NAMED, 'lock': {'on': ['name'], 'held': 'refuse'}},
    'tickets': {'route': 'POST /tickets', 'fields': NAMED,
                'probe': {'get': '/tickets/{name}', 'found': {'status': 200, 'as': 201}, 'absent': {'status': 404}}},
    'transfers': {'route': 'POST /transfers', 'fields': NAMED, 'downstream_key': 'Transfer-Key'},
    'emails': {'route': 'POST /emails', 'fields': NAMED, 'dispatch': 'outbox'},
    'wires': {'route': 'POST /wires', 'fields': {**NAMED, **money()},
              'approval': {'when': [{'field': 'amount', 'over': 10}, {'field': 'name', 'matches': '^vip-'}],
                           'approvers': 2, 'expires': '12h', 'summary': 'Pay ${amount} to {name}'}},
}, outbox={'first_pause': '1m'})


def start_upstream():
    """The mock upstream on its fixed port. Waits while another test process has the port."""
    def bind():
        try:
            return socket.create_server(('127.0.0.1', UPSTREAM_PORT))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            return None

    upstream = Upstream(listening=False)
    upstream.listener.close()
    upstream.listener = eventually(bind, 180, f'a free port {UPSTREAM_PORT}')
    upstream.port = UPSTREAM_PORT
    upstream.listen()
    return upstream


def send(gateway, who, path, key=None, amount=100):
    """The request that a caller makes to a path. By default it has the key used in the recording."""
    key = key or f'{who}{path}'
    if path == '/forms':
        headers = {**CALLERS[who], 'Content-Type': 'application/x-www-form-urlencoded'}
        return gateway.post(path, key, headers=headers, body=b'amount=5&items[0][id]=a&tags[]=x&tags[]=y')
    if path == '/tenants':
        return gateway.post(path, key, headers={**CALLERS[who], 'Stripe-Account': 'acct_1'})
    body = {'name': who}
    if path in ('/payments', '/refunds', '/wires'):
        body.update(amount=amount, currency='EUR')
    return gateway.post(path, key, headers=CALLERS[who], json=body)


def call(client, gateway, journal, path, **options):
    """Run a journalled step. Journal entries include the URL, so the gateway is given as a proxy for a fixed one."""
    return client.ask('send', journal=str(journal), method='POST', url=f'http://127.0.0.1:{UPSTREAM_PORT}{path}',
                      proxy=f'http://127.0.0.1:{gateway.port}', no_proxy='none.invalid', task='upgrade', step=path,
                      json={'name': 'journal'}, **options)
