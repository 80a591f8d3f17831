"""credential.file: rotation, unusable files and masking."""
import concurrent.futures
import os
import threading
import uuid

import pytest

from harness.gate import command, config
from harness.upstream import Upstream, answer
from harness.waiting import eventually

FIRST, SECOND = 'first-upstream-token', 'second-upstream-token'


class Mounted:
    """A gateway whose token is in a directory like a Kubernetes Secret's."""

    def __init__(self, folder, api):
        self.folder, self.api, self.file = folder, api, folder / 'token'
        self.file.symlink_to('..data/token')

    def start(self, start_gate, **credential):
        upstream = {'url': self.api.url, 'accounts': 'all', 'credential': {'file': str(self.file), **credential}}
        self.gate = start_gate(config=config(upstream, version=2, accounts={'from': 'key'}, undeclared='deny',
                                             actions={'pay': {'route': 'POST /pay'}}))
        self.gate.secrets |= {FIRST, SECOND}
        self.key = 'Bearer ' + self.gate.key('shop', 'bot')['key']
        return self.gate

    def swap(self, value):
        target = self.folder / str(uuid.uuid4())
        target.mkdir()
        (target / 'token').write_text(value)
        (self.folder / 'next').symlink_to(target)
        os.replace(self.folder / 'next', self.folder / '..data')

    def rename(self, value):
        (self.folder / 'next').write_text(value + '\n')
        os.replace(self.folder / 'next', self.file)

    def overwrite(self, value):
        self.file.write_text(f'\ufeff\r\n{value}\r\n', encoding='utf-8')

    def sends(self, value):
        return self.gate.get('/me', account=self.key).status < 300 and \
            self.api.last('/me').get('Authorization') == 'Bearer ' + value

    def pay(self, key):
        return self.gate.post('/pay', key, account=self.key)


@pytest.fixture
def mounted(tmp_path):
    api = Upstream()
    yield Mounted(tmp_path, api)
    api.stop()


def test_rotation_under_load(start_gate, mounted):
    # Shows that each write carries a whole token however the file is replaced, and that replays survive.
    mounted.swap(FIRST)
    mounted.start(start_gate)
    first, done = mounted.pay('first'), threading.Event()

    def write(name):
        return [mounted.pay(f'{name}-{number}').status for number in range(5000) if not done.wait(0.01)]

    with concurrent.futures.ThreadPoolExecutor() as pool:
        results = pool.map(write, 'ab')
        try:
            for replace, value in [(mounted.swap, SECOND), (mounted.rename, FIRST), (mounted.overwrite, SECOND)]:
                replace(value)
                eventually(lambda: mounted.api.last('/pay').get('Authorization') == 'Bearer ' + value)
        finally:
            done.set()
    statuses = [status for result in results for status in result]
    assert set(statuses) == {201} and mounted.pay('first').body == first.body
    assert len(mounted.api.seen('/pay')) == len(statuses) + 1
    assert {seen.get('Authorization') for seen in mounted.api.seen()} == {'Bearer ' + FIRST, 'Bearer ' + SECOND}


def test_an_unusable_file_keeps_the_last_value(start_gate, mounted):
    # Shows that each fault is logged, and that the value and the masking of its predecessor survive a reload.
    gate = mounted.start(start_gate)
    assert mounted.pay('early').slug == 'not-sent' and not mounted.api.seen()
    assert gate.operator('/api/secrets').json()['secrets'] == []
    for value in (FIRST, SECOND):
        mounted.rename(value)
        eventually(lambda: mounted.sends(value))
    for spoil, reason in [(lambda: mounted.rename(''), 'is empty'), (lambda: mounted.rename('a\nb'), 'line break'),
                          (mounted.file.unlink, 'is missing'), (lambda: os.mkfifo(mounted.file), 'regular file'),
                          (gate.signal_reload, '"reloaded"')]:
        since = len(gate.log)
        spoil()
        gate.wait_log(reason, since)
        assert mounted.sends(SECOND)
    mounted.api.plan('/pay', answer(body=f'{FIRST} {SECOND}'.encode()))
    assert mounted.pay('early').body.count(b'[redacted]') == 2
    assert gate.operator('/api/secrets').json()['secrets'] == []


def test_an_oauth_client_secret(start_gate, mounted):
    # Shows that a changed file fetches another access token, with the new secret.
    mounted.swap(FIRST)
    mounted.api.plan('/token', *(answer(200, body=b'{"access_token": "%s", "token_type": "Bearer"}' % name)
                                 for name in (b'one', b'two')))
    mounted.start(start_gate, oauth2={'token_url': mounted.api.url + '/token', 'client_id': 'c', 'auth': 'post'})
    assert mounted.sends('one')
    mounted.swap(SECOND)
    eventually(lambda: mounted.sends('two'))
    assert SECOND.encode() in mounted.api.last('/token').body


@pytest.mark.slow
def test_a_teams_file_can_be_drilled(mounted, tmp_path):
    # Shows that a drill needs neither stored secrets nor an account, and finds the file beside the configuration.
    mounted.swap(FIRST)
    (tmp_path / 'team.yaml').write_text(f'''{{version: 2, undeclared: deny,
        upstreams: {{default: {{url: "{mounted.api.url}", accounts: [payroll], credential: {{file: token}}}}}},
        actions: {{pay: {{route: POST /pay, unique: {{by: [id]}}}}}}}}''')
    done = command('drill', '--config', tmp_path / 'team.yaml', '--', 'curl', '-sf', '-d', 'id=1',
                   mounted.api.url + '/pay', env={'HOME': str(tmp_path)}, seconds=120)
    assert {seen.get('Authorization') for seen in mounted.api.seen('/pay')} == {'Bearer ' + FIRST}, done.stderr
