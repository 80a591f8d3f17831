"""Tasks, writes without a key and tool calls that release 0.4.0 stored, and what their retries must get.

To regenerate repeats-0.4.0.tar.xz, which has a home directory for each store, run from the repository root:

    git worktree add ../released bafe7cc0 && make -C ../released build
    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.repeats

The keys in the archive are generated for the recording and protect nothing else.
"""
import contextlib
import json
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import time
import typing

from harness import postgres
from harness.client import Connection, Response
from harness.gate import Gate, config
from harness.mcp import SERVER, Client, operation, outcome
from harness.run import Run, Shell
from harness.upstream import Hold, Upstream, answer, drop, held

from .keyless import ORIGIN, arguments
from .record import recorded_release, without_owner
from .record_keyless import CLIENT_TIMEOUT_SECONDS, start_call, wait_newest
from .scenario import start_upstream

FIXTURE = pathlib.Path(__file__).with_name('repeats-0.4.0.tar.xz')
DOWNTIME_SECONDS = 30   # within the repeat window


class Agent(typing.NamedTuple):
    """It has an API key, which a task needs on PostgreSQL."""
    shell: Shell
    key: str

    def run(self, *options: str) -> Run:
        run: Run = self.shell.open('--data', self.shell.data, '--host', ORIGIN, '--guard', 'POST /guarded/*', *options,
                                   env={'COUNTERFOIL_KEY': self.key})
        return run

    def connect(self, *variables: str) -> Client:
        """A call's identity covers the server's directory, command and environment, except TERM_*."""
        fixed = ('env', '-i', '-C', '/', f'COUNTERFOIL_KEY={self.key}', f'TERM_PYTHON={sys.executable}',
                 f'TERM_SERVER={SERVER}', f'TERM_HOME={self.shell.home}', *variables)
        client: Client = self.shell.attach('--name', 's', '--data', self.shell.data, '--wrap', '--', '/bin/sh', '-c',
                                           'exec "$TERM_PYTHON" -IS "$TERM_SERVER" "$TERM_HOME"', parent=fixed)
        return client


@contextlib.contextmanager
def serving(home: pathlib.Path, database: str = '', key: str = '',
            env: dict[str, str] | None = None) -> typing.Iterator[Agent]:
    store = {'store': database, 'master_key': {'file': str(home / 'master.key')}} if database else {}
    gate = Gate(home, config=config('http://127.0.0.1:1', accounts={'from': 'key'}, **store), env=env)
    shell = Shell(home)
    with contextlib.ExitStack() as stack:
        stack.callback(gate.stop)
        stack.callback(shell.stop)
        shell.data = gate.start().data
        yield Agent(shell, key or gate.key('acme', 'bot')['key'])


def begin(run: Run, path: str, title: str = 'a', method: str = 'POST', key: str = '') -> Connection:
    """Each run of a task has a new access token."""
    token = run.id if '--task' in run.process.args else 'upgrade-test'
    connection = Connection(run.port)
    headers = {'Host': ORIGIN, 'Proxy-Authorization': run.authorization, 'Authorization': f'Bearer {token}',
               'Content-Type': 'application/json', **({'X-Idempotency-Key': key} if key else {})}
    connection.send_request(method, f'http://{ORIGIN}{path}', headers, json.dumps({'title': title}).encode())
    return connection


def send(run: Run, path: str, title: str = 'a', method: str = 'POST', key: str = '') -> Response:
    with begin(run, path, title, method, key) as connection:
        response: Response = connection.read_response()
    return response


def record_task(agent: Agent, upstream: Upstream) -> dict[str, str]:
    task = agent.run('--task', 'nightly')
    upstream.plan('/deleted', answer(201, [('Location', '/deleted/7')]))
    upstream.plan('/interrupted', drop())
    ids = {path: send(task, path).operation for path in ('/notes', '/reworded', '/deleted', '/interrupted')}
    ids['second note'] = send(task, '/notes').operation
    send(task, '/deleted/7', method='DELETE')
    client = agent.connect(f'COUNTERFOIL_RUN={task.id}', 'API_TOKEN=first')
    ids['task call'] = operation(client.call('create_issue', title='nightly'))['id']
    client.close()
    task.end()
    return ids


def record(agent: Agent, upstream: Upstream) -> dict[str, str]:
    """Returns the IDs of the operations."""
    shell, ids = agent.shell, record_task(agent, upstream)
    upstream.plan('/unknown', drop())
    run = agent.run()
    for path in ('/delivered', '/guarded/held', '/guarded/permitted', '/unknown'):
        ids[path] = send(run, path).operation
    assert shell.run('op', 'repeat', ids['/guarded/permitted'], '--data', shell.data).returncode == 0
    for path in ('/overtaken', '/lost'):
        upstream.plan(path, held(hold := Hold()))
        with begin(run, path):
            hold.wait_entered()
            time.sleep(CLIENT_TIMEOUT_SECONDS)
        hold.release()
        ids[path] = wait_newest(shell, 'completed')
    run.end()

    client = agent.connect()
    ids['delivered call'] = operation(client.call('create_issue'))['id']
    request = start_call(shell, client, 'create_issue', 'lost')
    client.send(method='notifications/cancelled', params={'requestId': request, 'reason': 'Request timed out'})
    client.request('ping')
    shell.release()
    ids['lost call'] = wait_newest(shell, 'completed')
    client.close()
    return ids


def check_retries(agent: Agent, upstream: Upstream, ids: dict[str, str]) -> None:
    def retry(run: Run, path: str, title: str = 'a', key: str = '') -> tuple[str, str]:
        response = send(run, path, title, key=key)
        return response.slug or response.outcome, response.operation

    agent.shell.release()
    client = agent.connect()
    calls = client.call('create_issue', **arguments('lost')), client.call('create_issue')
    assert [(outcome(call), operation(call)['id']) for call in calls] == [
        ('replayed', ids['lost call']), ('possible-repeat', ids['delivered call'])]

    run, task = agent.run(), agent.run('--task', 'nightly')
    assert retry(run, '/lost') == ('replayed', ids['/lost'])
    assert retry(run, '/overtaken') == ('possible-repeat', ids['/overtaken'])
    assert retry(run, '/unknown') == ('outcome-unknown', ids['/unknown'])
    assert retry(run, '/guarded/held') == ('possible-repeat', ids['/guarded/held'])
    assert retry(task, '/notes') == ('replayed', ids['/notes'])
    assert retry(task, '/notes', key='ignored-by-0.4.0') == ('replayed', ids['second note'])
    assert retry(task, '/reworded', 'b') == ('possible-repeat', ids['/reworded'])
    assert retry(task, '/deleted') == ('possible-repeat', ids['/deleted'])
    assert retry(task, '/interrupted') == ('outcome-unknown', ids['/interrupted'])
    client = agent.connect(f'COUNTERFOIL_RUN={task.id}', 'API_TOKEN=second')
    calls = client.call('create_issue', title='reworded'), client.call('create_issue', title='nightly')
    assert [(outcome(call), operation(call)['id']) for call in calls] == [
        ('possible-repeat', ids['task call']), ('replayed', ids['task call'])]
    assert (upstream.effects(), agent.shell.effects()) == (0, 0)

    assert retry(task, '/notes')[0] == retry(run, '/delivered')[0] == 'created'
    assert [retry(run, '/guarded/permitted')[0] for _ in range(2)] == ['created', 'possible-repeat']
    assert upstream.effects() == 3


def unpack(store: str, home: pathlib.Path) -> int:
    """Returns the seconds to add to the clock, so that it is just after the recording."""
    subprocess.run(['tar', '--no-same-owner', '--strip-components=1', '-xpf', FIXTURE, '-C', home, store], check=True)
    return int(json.loads((home / 'recording.json').read_text())['time'] + DOWNTIME_SECONDS - time.time())


def check_unpacked(home: pathlib.Path, database: str = '', env: dict[str, str] | None = None) -> None:
    recording, upstream = json.loads((home / 'recording.json').read_text()), start_upstream()
    try:
        with serving(home, database, recording['key'], env) as agent:
            check_retries(agent, upstream, recording['ids'])
    finally:
        upstream.stop()


def record_home(home: pathlib.Path, database: str) -> None:
    upstream = start_upstream()
    if database:
        postgres.write_key(home / 'master.key')
    try:
        with serving(home, database) as agent:
            ids = record(agent, upstream)
    finally:
        upstream.stop()
    (home / 'recording.json').write_text(json.dumps({'time': time.time(), 'key': agent.key, 'ids': ids}))
    if database:
        postgres.run('pg_dump', '--format=custom', '--compress=0', '--file', home / 'dump', database)


def main() -> None:
    recorded_release(['bafe7cc0'])
    with tarfile.open(FIXTURE, 'w:xz') as archive:
        for store, database in (('sqlite', ''), ('postgresql', postgres.shared_server().create())):
            with tempfile.TemporaryDirectory() as home:
                record_home(pathlib.Path(home), database)
                for member in ('data', 'recording.json', *(('dump', 'master.key') if database else ())):
                    archive.add(f'{home}/{member}', f'{store}/{member}', filter=without_owner)


if __name__ == '__main__':
    main()
