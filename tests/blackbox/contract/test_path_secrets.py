"""A secret in a write's path is in no stored byte, and still reaches the upstream."""
import itertools
import json
import pathlib
import uuid

import pytest

from harness.gate import Gate, command, files_of
from harness.postgres import ON_POSTGRES, TOOL, run, store_settings
from harness.rules import op, op_json, ruled, said
from harness.run import Shell
from harness.upstream import answer, drop
from harness.waiting import eventually
from harness.webhooks import SECRET, deliver, private_file

# A path, a route and a secret. Only its route shows that the last one is a secret.
PLACES = {
    'by_shape': ('/bot1234567:{}/send', '/{bot}/send', 'AAHk3vQ9xLm2Rt7YpB4nWc8Hd5Js1Fg6Ua'),
    'in_a_segment': ('/bot1234567:{}/send', '/bot{bot}/send', 'AAHk3vQ9xLm2Rt7YpB4nWc8Hd5Js1Fg6Ua'),
    'by_position': ('/services/T01/B01/{}', '/services/T01/B01/{bot}', 'plainlowercase'),
    'by_name': ('/rooms/{}/send', '/rooms/{secret}/send', 'opensesame'),
}
BY_N = {'unique': {'by': ['n']}}
FOUND = {'found': {'status': 200, 'at': '/0', 'as': 201}, 'absent': {'status': 200, 'empty': 'response'},
         'settle': '0s'}


def contents(data: pathlib.Path) -> list[tuple[pathlib.Path, bytes]]:
    return files_of(data, lambda file: file.read_bytes() if file.is_file() else b'')


def stored_bytes(gate: Gate) -> bytes:
    """With the write-ahead log, the audit log and its index, the gateway's log, and a backup or dump."""
    if ON_POSTGRES:
        copy = run(TOOL, 'exec', 'pg_dump', store_settings(gate.data)['store']).encode()
    else:
        assert command('backup', backup := gate.directory / f'{uuid.uuid4()}.bak', '--data', gate.data).returncode == 0
        copy = backup.read_bytes()
    return b''.join([copy, str(gate.log).encode(), *(content for _, content in contents(gate.data))])


def is_stored(gate: Gate, secret: str) -> bool:
    stored = stored_bytes(gate)
    return secret.encode() in stored or secret.encode().hex().encode() in stored


def escaped(path: str) -> str:
    """As a probe fills in a parameter."""
    return path.replace(':', '%3A')


class Hook:
    """Two paths that differ only in their secrets."""

    def __init__(self, start_gate, upstream, place):
        pattern, self.route, self.secret = PLACES[place]
        self.paths = [pattern.format(self.secret + last) for last in 'ab']
        self.parameter = 'secret' if place == 'by_name' else 'bot'
        upstream.forget()
        self.start_gate, self.upstream, self.since = start_gate, upstream, upstream.mark()

    def start(self, method='POST', **action):
        actions = {'send': {'route': f'{method} {self.route}', **action}}
        self.gate = self.start_gate(None, ruled(self.upstream, actions, version=2, undeclared='keyed',
                                                accounts={'from': 'credential'}))
        return self.gate

    def effects(self):
        return [self.upstream.effects(path, self.since) for path in self.paths]


@pytest.fixture(params=PLACES)
def hook(request, start_gate, upstream):
    hook = Hook(start_gate, upstream, request.param)
    yield hook
    assert not is_stored(hook.gate, hook.secret)
    hook.gate.terminate()
    assert hook.gate.wait_exit() == 0
    if not ON_POSTGRES:
        verified = command('audit', 'verify', hook.gate.data / 'audit', '--state', hook.gate.data,
                           '--vkey', (hook.gate.data / 'keys/audit.vkey').read_text().strip())
        assert verified.returncode == 0, verified.stdout + verified.stderr


def test_the_search_finds_an_ordinary_segment(start_gate, upstream):
    gate = Hook(start_gate, upstream, 'by_position').start(**BY_N)
    gate.post('/shops/ordinary-name/send', 'key')
    assert is_stored(gate, 'ordinary-name')


@pytest.mark.every_case
@pytest.mark.parametrize('action', [BY_N, {'unique': {'per': 'content'}}, {}, {'method': 'PUT'}],
                         ids=['business key', 'content', 'keyed', 'undeclared'])
def test_each_secret_has_its_own_write(hook, action):
    gate = hook.start(**action)
    first = [gate.post(path, f'key-{n}') for n, path in enumerate(hook.paths)]
    gate.kill9()
    gate.restart()
    assert [gate.post(path, f'key-{n}').body for n, path in enumerate(hook.paths)] == [each.body for each in first]
    crossed = gate.post(hook.paths[1], 'key-0')
    assert crossed.body != first[0].body and hook.effects() == [1, 1]
    assert all('••••' in each['path'].split('/') for each in op_json(gate, 'list')['operations'])


def test_a_keyed_write_still_replays_once_its_route_is_declared(hook):
    gate = hook.start('PUT')
    first = gate.post(hook.paths[0], 'key')
    gate.terminate()
    gate.wait_exit()
    gate.write_config(gate.config_file.read_text().replace('"PUT ', '"POST ').replace(
        '"route":', '"unique": {"by": ["n"]}, "route":'))
    assert (gate.start().post(hook.paths[0], 'key').body, hook.effects()) == (first.body, [1, 0])


def test_a_recorded_write(hook):
    gate = hook.start('PUT')
    assert [gate.post(path).status for path in hook.paths] == [201, 201]
    eventually(lambda: len(op_json(gate, 'list', '--state', 'completed')['operations']) == 2)
    assert hook.effects() == [1, 1]


def test_a_resend_after_a_restart(hook, upstream):
    gate = hook.start(**BY_N, downstream_key='Idempotency-Key')
    upstream.always(hook.paths[0], drop(works=False))
    assert gate.post(hook.paths[0], headers={'Prefer': 'wait=0'}).status >= 500
    gate.kill9()
    upstream.always(hook.paths[0], answer(201))
    gate.start()
    eventually(lambda: gate.post(hook.paths[0]).status == 201)
    assert hook.effects() == [1, 0]


def test_a_probe_and_equal_ids_under_two_secrets(hook, upstream):
    gate = hook.start(**BY_N, response={'reference': '/id'}, probe={'get': hook.route + '?n={n}', **FOUND})
    for path in hook.paths:
        upstream.plan(path, drop())
        id = path[-6:] if hook.parameter == 'secret' else 5  # the store cannot tell such paths apart
        upstream.always(escaped(path), said([{'id': id, 'n': 1}], works=False))
        eventually(lambda path=path: gate.post(path).status == 201, what=lambda: op(gate, 'list', '--json').stdout)
    assert hook.effects() == [1, 1]


def test_a_lock_on_the_secret(hook, upstream):
    gate = hook.start(**BY_N, lock={'on': [hook.parameter], 'held': 'refuse'})
    upstream.plan(hook.paths[0], drop())
    gate.post(hook.paths[0], headers={'Prefer': 'wait=0'})
    assert gate.post(hook.paths[0], json={'n': 2}).status >= 400
    assert (gate.post(hook.paths[1]).status, hook.effects()) == (201, [1, 1])


def test_an_approval(hook):
    gate = hook.start(**BY_N, approval={'when': 'always', 'summary': f'Post to {{{hook.parameter}}}'})
    id = gate.post(hook.paths[0], headers={'Prefer': 'wait=0'}).operation
    fingerprint = op_json(gate, 'show', id)['fingerprint']
    assert command('approve', id, '--yes', '--fingerprint', fingerprint, '--data', gate.data).returncode == 0
    eventually(lambda: hook.effects() == [1, 0])


def test_a_job_whose_url_has_the_secret(hook, upstream):
    gate = hook.start(**BY_N, response={'resource': '/url'},
                      job={'state': '/status', 'completed': ['done'], 'failed': ['failed'], 'every': '100ms'})
    job = hook.paths[0] + '/jobs/1'
    upstream.plan(hook.paths[0], answer(202, [('Location', job)]))
    upstream.plan(job, answer(500, works=False))
    upstream.always(job, said({'status': 'done', 'url': upstream.url + job}, works=False))
    id = gate.post(hook.paths[0], headers={'Prefer': 'wait=0'}).operation
    shown = eventually(lambda: (found := op_json(gate, 'show', id))['state'] == 'completed' and found)
    assert '/••••/' in shown['resource']


def test_an_inbox_tells_its_endpoints_apart(hook, tmp_path):
    gate = hook.start(inbox={'secrets': [private_file(tmp_path / 'events', SECRET.encode())]})
    outcomes = [deliver(gate, path, 'event', n) for n, path in itertools.product(range(2), hook.paths)]
    assert [each.status for each in outcomes] == [201, 422, 201, 422] and hook.effects() == [1, 0]


def test_a_completed_write_is_probed_at_its_real_path(start_gate, upstream):
    hook = Hook(start_gate, upstream, 'in_a_segment')
    gate = hook.start(unique={'by': ['bot']}, probe={'get': hook.route + '/last', **FOUND})
    probed = op(gate, 'probe', gate.post(hook.paths[0]).operation)
    assert upstream.seen(escaped(hook.paths[0]) + '/last', hook.since), probed


@pytest.mark.skipif(ON_POSTGRES, reason='reads the SQLite file')
def test_a_caller_gets_its_own_resource_but_no_copied_one(start_gate, upstream):
    hook = Hook(start_gate, upstream, 'by_shape')
    gate = hook.start(**BY_N, response={'resource': '/url'})
    gate.post(hook.paths[0])
    _, mask, rest = stored_bytes(gate).partition('/••••'.encode())
    copied = (mask + rest[:rest.index(b'/')]).decode()
    assert len(copied) > 60
    for n, url in enumerate([copied, f'/files/7?signature={hook.secret}&page=2']):
        upstream.plan('/plain/send', said({'url': url}))
        assert gate.operation(gate.post('/plain/send', json={'n': n}).operation)['resource'] == url
    assert not is_stored(gate, hook.secret) and hook.secret not in json.dumps(op_json(gate, 'list'))


def test_a_resend_to_an_upstream_whose_url_has_the_secret(start_gate, upstream):
    bot, since = f'/bot1234567:{(secret := PLACES["by_shape"][2])}', upstream.mark()
    actions = {'send': {'route': 'POST /again', **BY_N, 'downstream_key': 'Idempotency-Key'}}
    gate = start_gate(None, ruled(upstream.url + bot, actions, version=2, accounts={'from': 'credential'}))
    upstream.plan(f'{bot}/again', drop(works=False))
    eventually(lambda: gate.post('/again').status == 201)
    assert upstream.effects(f'{bot}/again', since) == 1 and not is_stored(gate, secret)


@pytest.mark.every_case
@pytest.mark.parametrize('place', ['route', 'url', 'undeclared'])
def test_a_run_stores_no_secret_from_its_file_or_its_requests(tmp_path, upstream, place):
    secret, shell = PLACES['by_shape'][2], Shell(tmp_path)
    bot, since = f'/bot1234567:{secret}', upstream.mark()
    options = shell.declare(upstreams={'bot': {'url': upstream.url + (bot if place == 'url' else '')}},
                            actions={'send': {'upstream': 'bot', **BY_N,
                                              'route': f'POST {bot if place == "route" else ""}/send'}})
    try:
        for _ in range(2):
            running = shell.open(*options)
            running.curl(f'{upstream.url}{bot}/send', '--json', '{"n": 1}')
            running.end()
        eventually(lambda: shell.ask('op', 'list')['operations'])
        assert upstream.effects(f'{bot}/send', since) == (2 if place == 'undeclared' else 1)
        assert not [file for file, content in contents(shell.data) if secret.encode() in content]
    finally:
        shell.stop()
