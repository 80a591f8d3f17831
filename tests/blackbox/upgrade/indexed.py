"""A SQLite store of release 0.7.0 with every kind of index entry, its backup, and that release's search results.

To regenerate indexed-0.7.0.tar.xz, whose keys protect nothing else, run from the repository root:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.indexed
"""
import contextlib
import json
import pathlib
import sqlite3
import subprocess
import tarfile
import tempfile
import time
import urllib.parse

from harness.client import Connection
from harness.fault import Machine
from harness.fleet import HOST, Agent, Proxy
from harness.gate import Gate, command
from harness.ports import reserve
from harness.rules import op_json, resolve, said
from harness.upstream import answer

from .record import recorded_release, without_owner
from .scenario import start_upstream

FIXTURE = pathlib.Path(__file__).with_name('indexed-0.7.0.tar.xz')
DOWNTIME_SECONDS = 600
BLOCK_ROWS = 320  # SEARCH_BLOCK_ROWS
INVOICES = [f'INV-{n}' for n in range(12)]
ACTIONS = {
    'payments': {'route': 'POST /shops/{shop}/payments', 'unique': {'by': ['invoice']}, 'unknown_fields': 'keep',
                 'fields': {'customer': {'type': 'string', 'searchable': True}}, 'response': {'reference': '/id'}},
    'lines': {'route': 'POST /lines', 'unique': {'by': ['invoice', 'line']}},
    'orders': {'route': 'POST /orders', 'unique': {'by': ['invoice'], 'scope': 'account'}},
}
PAYMENTS = '/shops/north/payments'


class Store:
    """A gateway on the directory `home`/data, and clients of its proxy listener."""

    def __init__(self, home, upstream, recording, env=None):
        self.upstream, self.recording = upstream, recording
        self.settings = {'version': 2, 'upstreams': {'default': {'url': upstream.url, 'hosts': [HOST]}},
                         'proxy': {'listen': f'127.0.0.1:{reserve()}'}, 'threads': 1, 'actions': ACTIONS}
        self.gate = Gate(home, config=json.dumps(self.settings), env=env)

    def edit(self, name, **changes):
        self.gate.write_config(json.dumps(self.settings | {'actions': ACTIONS | {name: ACTIONS[name] | changes}}))

    def send(self, path, body, account='shop', task='later', run='later'):
        proxy = Proxy(self.gate, self.settings)
        agent = Agent(proxy, {'key': self.recording['keys'][account]}, task, f'{task}-{run}')
        with Connection(proxy.port) as connection:
            connection.host, connection.port = HOST, 80
            return connection.request('POST', f'http://{HOST}:80{path}',
                                      [*agent.lines, ('Content-Type', 'application/json')], json.dumps(body).encode())

    def get(self, target):
        response = self.gate.operator(target)
        assert response.status == 200, response
        return response.json()

    def find(self, query):
        """The matching operations' IDs, read in small pages."""
        found, cursor = [], ''
        for _ in range(100):
            page = self.get(f'/api/operations?{query}&limit=3{cursor}')
            found += [each['id'] for each in page['operations']]
            if not page.get('next'):
                return found
            cursor = f'&cursor={page["next"]}'
        raise AssertionError(f'{query} has no last page')

    def writes(self):
        return [seen.json() for seen in self.upstream.seen() if seen.method == 'POST']

    def assert_searches(self):
        assert {query: self.find(query) for query in self.recording['searches']} == self.recording['searches']

    def assert_replays(self):
        for path, body, account, result in self.recording['writes']:
            assert self.send(path, body, account).json() == result
        assert not self.writes()


@contextlib.contextmanager
def unpacked(home, has_machine=True):
    """The store before its first start. Its machine's clock shows a time soon after the recording."""
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', home], check=True)
    recording = json.loads((home / 'recording.json').read_text())
    machine = Machine(home, home / 'data')
    machine.clock_ms = int(1000 * (recording['time'] + DOWNTIME_SECONDS - time.time()))
    with contextlib.ExitStack() as stack:
        upstream = start_upstream()
        stack.callback(upstream.stop)
        store = Store(home, upstream, recording, machine.env if has_machine else None)
        store.machine = machine
        stack.callback(store.gate.stop)
        yield store


def fill_block(gate):
    """Pushes the writes so far into a search block. Real writes would not compress, so this copies a row."""
    gate.stop()
    with contextlib.closing(sqlite3.connect(gate.data / 'counterfoil.db')) as db, db:
        db.execute("CREATE TEMP TABLE copy AS SELECT * FROM operation WHERE path = '/notes' LIMIT 1")
        last, count = db.execute('SELECT max(op), count(*) FROM operation').fetchone()
        for n in range(BLOCK_ROWS):
            db.execute('UPDATE copy SET op = ?1, hash = ?2, token = ?3, reference = ?3',
                       (last // 2 * 2 + 2 * n + 2, (count + n).to_bytes(2, 'little') * 8, f'copy_{count + n}'))
            db.execute('INSERT INTO operation SELECT * FROM copy')
        db.execute('UPDATE counter SET value = value + ? WHERE id = 5', (BLOCK_ROWS,))  # completed operations
    gate.restart()


def record_writes(store):
    def write(path, body, result, account='shop', **sender):
        store.upstream.plan(path, said(result, 201))
        assert store.send(path, body, account, **sender).json() == result
        if path != '/notes':
            store.recording['writes'].append([path, body, account, result])

    def lose(path, invoice, account='shop'):
        store.upstream.plan(path, answer(500))
        response = store.send(path, {'invoice': invoice}, account, task='outage')
        assert response.state == 'unknown', response
        return response.operation

    resolved = lose(PAYMENTS, 'INV-resolved')
    for n, invoice in enumerate(INVOICES):
        write(PAYMENTS, {'invoice': invoice, 'customer': f'customer-{n % 3}'}, {'id': f'pay_{n}'},
              task=f'job-{n % 2}', run=n % 4)
    store.recording['unknown'] = {'payments': lose(PAYMENTS, 'INV-lost')}
    for n in range(2):
        write('/lines', {'invoice': 'INV-0', 'line': n}, {'id': 'pay_0'}, task='job-0', run=0)
        write('/notes', {'text': n}, {'id': f'pay_{n}'}, task='job-1', run=1)
        if n == 0:
            fill_block(store.gate)
    write('/orders', {'invoice': 'INV-1'}, {'accepted': True}, task='job-0')
    store.recording['unknown']['orders'] = lose('/orders', 'INV-1', 'other')
    write('/orders', {'invoice': 'INV-2'}, {'id': 'order_2'}, 'other', task='job-0')
    fill_block(store.gate)
    write('/lines', {'invoice': 'INV-1', 'line': 0}, {'id': 'pay_1'}, task='job-1', run=1)
    store.recording['unknown']['own order'] = lose('/orders', 'INV-3')
    # These add index entries to operations that are no longer the newest.
    resolve(store.gate, resolved, 'happened', '--reference', 'pay_resolved')
    for path, body, account, result in store.recording['writes'][:5] * 2:
        assert store.send(path, body, account, task='retry').json() == result


def record_searches(store):
    runs = [run['id'] for run in store.get('/api/runs')['runs']]
    references = ['pay_0', 'pay_1', 'pay_11', 'pay_resolved', 'order_2', 'copy_319', 'copy_320', 'copy_640']
    keys = ['INV-0', 'INV-1', 'INV-11', 'INV-lost', 'INV-0,1']
    values = {'run': runs, 'task': ['job-0', 'job-1', 'outage', 'retry'], 'reference': references,
              'business_key': keys, 'search': [*references, *keys, 'customer-0', 'customer-2']}
    queries = [urllib.parse.urlencode({name: value}) for name in values for value in values[name]]
    queries += ['task=job-0&account=other', 'task=outage&state=unknown', 'reference=pay_0&action=lines',
                'business_key=INV-0&task=retry', 'reference=pay_1&task=job-1']
    searches = {query: store.find(query) for query in queries}
    assert runs and all(searches.values()), searches
    misses = ['task=job', 'task=JOB-0', 'reference=pay_', 'reference=job-0', 'task=pay_0', 'business_key=INV-12']
    store.recording['searches'] = searches | {query: store.find(query) for query in misses}
    store.recording['explained'] = {query: explained(store, query) for query in ('INV-0', 'pay_1', 'customer-1')}


def explained(store, query):
    return {each['id']: [each['forwarded'], each['replayed']]
            for each in op_json(store.gate, 'explain', query)['operations']}


def main():
    recorded_release(['04e0c913'])
    with tempfile.TemporaryDirectory() as name, tarfile.open(FIXTURE, 'w:xz') as archive:
        home = pathlib.Path(name)
        store = Store(home, start_upstream(), {'writes': [], 'time': time.time()})
        try:
            store.gate.start()
            store.recording['keys'] = {account: store.gate.key(account, 'bot')['key'] for account in ('shop', 'other')}
            record_writes(store)
            record_searches(store)
            command('backup', home / 'backup', '--data', store.gate.data).check_returncode()
            store.gate.kill9()  # the upgrade must also read the write-ahead log
        finally:
            store.gate.stop()
            store.upstream.stop()
        (home / 'recording.json').write_text(json.dumps(store.recording, indent=1))
        for file in 'owner', 'gate.json':  # they describe a process on this machine
            (store.gate.data / file).unlink()
        for member in 'data', 'backup', 'recording.json':
            archive.add(home / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
