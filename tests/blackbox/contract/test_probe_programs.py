"""What the program of probe.command gets, what its output means, and what it cannot do to the gateway."""
import concurrent.futures
import json
import pathlib
import shlex
import uuid

import pytest
from harness.gate import Gate, command, config
from harness.upstream import drop
from harness.waiting import eventually

KEY = {'unique': {'by': ['ref']}}
PROBE = {'command': ['sh', 'probe.sh'], 'settle': '1h', 'every': '1h', 'timeout': '20s'}
ACTIONS = {name: {'route': f'POST /{name}', **KEY, 'probe': PROBE, **rules} for name, rules in {
    'pay': {'succeeded_when': [{'at': '/state', 'is': 'paid'}], 'failed_when': [{'at': '/state', 'is': 'declined'}]},
    'shaped': {'probe': {**PROBE, 'found': {'at': '/0', 'wrap': 'payment', 'as': 201}}},
    'slow': {'probe': {**PROBE, 'timeout': '1s'}},
    'missing': {'probe': {**PROBE, 'command': ['./nowhere']}},
    'notes': {'route': 'POST /notes/{book}'},
    'graphql': {'mutation': 'pay'},
    'aws': {'operation': 'CreateUser'},
    'own': {'unique': {'by': ['ref'], 'scope': 'account'}},
    'task': {'unique': {'per': 'task', 'by': ['ref']}, 'downstream_key': {'header': 'X-Key', 'for': '1s'}},
}.items()}
FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
ABSENT = """echo '{"found": false}'"""


def finds(response):
    return 'printf %s ' + shlex.quote(json.dumps({'found': True, 'response': response}))


class Bench:
    def __init__(self, directory, upstream):
        self.directory, self.upstream = directory, upstream
        settings = config({'url': upstream.url, 'pause': False}, version=2, actions=ACTIONS,
                          accounts={'tenant_headers': ['X-Shop']}, notify={'unknown_after': '${OF_NOTIFY}'})
        self.gate = Gate(directory, config=json.dumps(settings),
                         env={'API_TOKEN': 'mine', 'COUNTERFOIL_KEY': 'secret', 'OF_NOTIFY': '1h'}).start()
        self.keys = {name: self.gate.key(name, 'bot')['key'] for name in ('shop', 'rival')}

    def send(self, target, headers=(), account='shop', **options):
        if 'body' not in options:
            options.setdefault('json', {'ref': self.ref})
        return self.gate.post(target, **options, headers={
            'Counterfoil-Key': self.keys[account], 'Counterfoil-Task': 'billing', **dict(headers)})

    def lose(self, script, target='/pay', **options):
        """Returns the response to a write whose own response is lost. Older writes are probed in vain."""
        (self.directory / 'probe.sh').write_text(f'grep -q {self.ref} /dev/stdin || exit 1\n{script}\n')
        self.upstream.plan(target.partition('?')[0], drop())
        before = self.upstream.effects()
        response = self.send(target, **options)
        assert self.upstream.effects() == before + 1
        return response

    def ask(self, verb, response):
        return json.loads(command('op', verb, response.operation, '--json', '--data', self.gate.data).stdout)

    def read(self, name):
        return (self.directory / name).read_text()


@pytest.fixture(scope='module')
def shared(tmp_path_factory, upstream):
    bench = Bench(tmp_path_factory.mktemp('programs'), upstream)
    yield bench
    bench.gate.stop()


@pytest.fixture
def bench(shared):
    shared.ref = uuid.uuid4().hex
    return shared


@pytest.mark.every_case
@pytest.mark.parametrize('script, reason', [
    ('true', 'printed neither'),
    (f'{ABSENT}; {ABSENT}', 'printed neither'),
    ("""echo '{"found": false, "error": "denied"}'""", 'printed neither'),
    ("""echo '{"found": "false"}'""", 'printed neither'),
    ("""echo '{"found": true}'""", 'printed neither'),
    (finds(None), 'printed neither'),
    (f'{ABSENT}; exit 3', 'status 3'),
    (f'{ABSENT}; kill $$', 'signal 15'),
    (f'{ABSENT}; yes " "', 'more than 1 MiB'),
    (finds({'id': 'a', 'state': 'pending'}), 'succeeded_when'),
    (finds({'id': 'b', 'created_at': '2001-01-01T00:00:00Z'}), 'older'),
    (finds({'id': 'c', 'ref': 'another'}), 'contradicts'),
])
def test_inconclusive(bench, script, reason):
    # The write stays unknown, and the operator learns why.
    lost = bench.lose(script)
    report = bench.ask('probe', lost)
    assert (lost.status, report['verdict']) == (504, 'inconclusive') and reason in report['reason']


def test_settle_and_restart(bench):
    # An early absence frees nothing, and the next gateway finds the write.
    lost = bench.lose(f'test -e {bench.ref} && {finds({"id": bench.ref})} || {ABSENT}')
    assert bench.ask('probe', lost)['counts_from'] and bench.send('/pay', {'Prefer': 'wait=0'}).status == 503
    bench.gate.stop()
    (bench.directory / bench.ref).touch()
    bench.gate.start()
    assert bench.send('/pay').json() == {'id': bench.ref}
    assert bench.ask('probe', lost)['verdict'] == 'found'


def test_a_failure_is_recognised(bench):
    # failed_when applies to the response.
    assert bench.ask('probe', bench.lose(finds({'id': bench.ref, 'state': 'declined'})))['failed']


def test_errors_are_for_operators(bench):
    # Only the last line is kept, and the client sees none of it.
    lost = bench.lose('seq 100000 >&2; printf "\\377token \\033expired\\n\\n" >&2; exit 1')
    assert bench.ask('show', lost)['attempts'][-1]['note'].endswith('last error line: \ufffdtoken  expired')
    status = bench.gate.request('GET', f'/.counterfoil/operations/{lost.operation}',
                                headers={'Counterfoil-Key': bench.keys['shop']})
    assert b'status 1.' in status.body and b' expired' not in status.body + lost.body
    assert 'cannot run ./nowhere' in bench.ask('probe', bench.lose('', '/missing'))['reason']


@pytest.mark.parametrize('target, ending, status', [('/slow', 'wait', 504), ('/pay', finds({}), 200)])
def test_no_child_survives(bench, target, ending, status):
    # A child that holds the output open neither delays the result nor outlives the probe.
    assert bench.lose(f'sleep 100 & echo $! >child; {ending}', target).status == status

    def has_ended():
        try:
            return not pathlib.Path('/proc', bench.read('child').strip(), 'cmdline').read_bytes()
        except OSError:
            return True
    eventually(has_ended)


def test_surroundings(bench):
    # It has the user's variables, but nothing of the gateway's, and need not read a large input.
    script = f'env >env; ls -l /proc/$$/fd >fds; {finds({"id": bench.ref})}'
    assert bench.lose(script, json={'ref': bench.ref, 'text': 'x' * 300_000}).status == 200
    assert 'API_TOKEN=mine' in bench.read('env')
    assert 'COUNTERFOIL_KEY' not in bench.read('env') and 'OF_NOTIFY' not in bench.read('env')
    assert 'socket:' not in bench.read('fds') and str(bench.gate.data) not in bench.read('fds')


def test_concurrency(bench):
    # Of 20 probes at once, 16 run and the others wait for a place.
    lost = bench.lose('exit 1')
    (bench.directory / 'started').touch()
    (bench.directory / 'probe.sh').write_text('echo >>started; until test -e go; do sleep 0.2; done; ' + ABSENT)
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        reports = [pool.submit(bench.ask, 'probe', lost) for _ in range(20)]
        eventually(lambda: len(bench.read('started')) >= 16)
        bench.ask('show', lost)
        started = len(bench.read('started'))
        (bench.directory / 'go').touch()
    assert started == 16 and {each.result()['verdict'] for each in reports} == {'absent'}


@pytest.mark.every_case
@pytest.mark.parametrize('target, headers, body, expected, response, media_type', [
    ('/aws', FORM, 'Action=CreateUser&Version=1&ref=REF&tag=a+%22b&tag=c',
     {'name': 'CreateUser', 'fields': {'Action': 'CreateUser', 'Version': '1', 'ref': 'REF', 'tag': ['a "b', 'c']}},
     '<?xml version="1.0"?><User>é</User>', 'text/xml; charset=utf-8'),
    ('/aws', {'Content-Type': 'application/x-amz-json-1.0', 'X-Amz-Target': 'Users.CreateUser'}, '{"ref": "REF"}',
     {'name': 'CreateUser', 'fields': {'ref': 'REF'}}, '{"UserId":9007199254740993}', 'application/json'),
    ('/notes/a%20b?ref=REF', {'Content-Type': 'text/plain', 'x-shop': 'north'}, 'Hello',
     {'fields': {'ref': 'REF', 'book': 'a b'}, 'body': 'Hello', 'headers': {'X-Shop': 'north'}},
     'Note saved', 'text/plain; charset=utf-8'),
    ('/graphql', {'Content-Type': 'application/json'},
     json.dumps({'query': 'mutation($n: [Int]) { pay(ref: "REF", lines: $n) { id } }', 'variables': {'n': [1]}}),
     {'name': 'pay', 'fields': {'ref': 'REF', 'lines': [1]}}, '{"data":{"pay":{"id":"REF"}}}', 'application/json'),
], ids=['aws-query', 'aws-json', 'text', 'graphql'])
def test_protocols(bench, target, headers, body, expected, response, media_type):
    # Each kind of request has its fields, and one write's result does not stand in the way of the next.
    def fill(text):
        return text.replace('REF', bench.ref)

    for bench.ref in uuid.uuid4().hex, uuid.uuid4().hex:
        got = bench.lose(f'cat >input; {finds(fill(response))}', fill(target), headers=headers,
                         body=fill(body).encode())
        assert got.status == 200, bench.ask('show', got)['attempts'][-1]['note']
        assert (got.status, got.body.decode(), got.get('Content-Type')) == (200, fill(response), media_type)
        assert json.loads(bench.read('input')) == {'operation': got.operation, 'method': 'POST',
                                                   'path': target.partition('?')[0],
                                                   **json.loads(fill(json.dumps(expected)))}


def test_found_settings(bench):
    # They apply to the printed response.
    got = bench.lose(finds([{'id': 7}]), '/shaped')
    assert (got.status, got.json()) == (201, {'payment': {'id': 7}})


@pytest.mark.every_case
@pytest.mark.parametrize('other', [{'account': 'rival'}, {'headers': {'X-Shop': 'south'}}], ids=['account', 'tenant'])
@pytest.mark.parametrize('has_id', [True, False])
def test_another_callers_result(bench, other, has_id):
    # A command that ignores the account or tenant finds the first caller's result, which does not count.
    script = finds({'id': bench.ref} if has_id else '<Paid/>')
    assert bench.lose(script, '/own').status == 200
    second = bench.lose(script, '/own', **other)
    assert second.status == 504 and 'another operation' in bench.ask('show', second)['attempts'][-1]['note']


def test_per_task(bench):
    # Only a value of this operation identifies a hit.
    assert 'per: task' in bench.ask('probe', bench.lose(finds({'id': 1}), '/task'))['reason']
    script = r"""sed 's/.*"downstream_key":\("[^"]*"\).*/{"found": true, "response": {"key": \1}}/'"""
    got = bench.lose(script, '/task', headers={'Counterfoil-Task': 'next'})
    assert got.json() == {'key': bench.upstream.last('/task').get('X-Key')}


def check(directory, probe, version=2, **upstream):
    actions = {'actions': {'pay': {'route': 'POST /pay', **KEY, 'probe': probe}}} if probe else {}
    (directory / 'file.yaml').write_text(json.dumps({
        'version': version, 'upstreams': {'default': {'url': 'http://127.0.0.1:9', **upstream}}, **actions}))
    ran = command('config', 'check', directory / 'file.yaml')
    return ran.returncode == 0, ran.stdout + ran.stderr


def test_config_check(tmp_path):
    # A missing program is a warning, and a mixed or empty declaration an error.
    (tmp_path / 'find').touch(0o755)
    for program, is_missing in ('./find', False), ('sh', False), ('./other', True), ('sh -c x', True):
        is_valid, text = check(tmp_path, {'command': [program]})
        assert is_valid and ('is missing' in text) == is_missing, text
    for probe, words in (({'command': []}, 'no program'), ({'command': './find'}, 'list'),
                         ({**PROBE, 'get': '/{ref}'}, 'cannot be combined')):
        is_valid, text = check(tmp_path, probe)
        assert not is_valid and words in text, text


@pytest.mark.parametrize('own', [None, {'settle': '1s'}])
def test_a_profile_has_no_command(tmp_path, own):
    # Also where the user's file adds to its probe.
    profile = tmp_path / 'profile.yaml'
    profile.write_text(json.dumps({'actions': {'pay': {'route': 'POST /pay', 'probe': PROBE}}}))
    is_valid, text = check(tmp_path, own, profile=str(profile))
    assert not is_valid and 'a profile cannot set probe.command' in text, text
