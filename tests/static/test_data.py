"""The static program opens data that the Debian build wrote, and the reverse. No retry executes again."""
import os
import pathlib
import shutil

import pytest

import harness.gate
from harness.audit_log import read_entries
from harness.gate import BINARY, command
from harness.postgres import shared_server, write_key
from harness.rules import needed, ruled
from harness.upstream import Upstream, drop

BUILDS = {'static': BINARY, 'debian': pathlib.Path(os.environ['COUNTERFOIL_DEBIAN']).absolute()}
SECRET = 'secret-of-the-upstream'
FORM = {'Content-Type': 'application/x-www-form-urlencoded'}
# Each pair is one business key, after case folding and NFC.
NAMES = [('Straße', 'STRASSE'), ('Cafe\u0301', 'CAFÉ'), ('ΟΔΟΣ', 'οδος'), ('\u1112\u1161\u11ab', '한'), ('𐐀 🙂', '𐐨 🙂')]
ACTIONS = {
    'people': {'route': 'POST /people', 'fields': {'name': needed()}, 'unique': {'by': ['name'], 'ignore_case': True}},
    'deploy': {'route': 'POST /deploy', 'fields': {'name': needed()}, 'lock': {'on': ['name'], 'held': 'refuse'}},
    'signed': {'route': 'POST /signed', 'upstream': 'signed'},
}


def succeed(*arguments, stdin=None):
    done = command(*arguments, stdin=stdin)
    assert done.returncode == 0, done
    return done.stdout


def write_all(gateway):
    """Sends the same requests each time."""
    pairs = '&'.join(f'tags[]={n % 7}&k{n % 5}[{n // 5}]=%C3%A9{n}' for n in range(40))  # ties for the sort
    return [gateway.post('/json', 'json', json={'é': 1.5e300, 'n': 9007199254740993, 'z': ['🙂'] * 2000}),
            gateway.post('/form', 'form', headers=FORM, body=pairs.encode()),
            gateway.post('/account', 'account', account='Bearer account-token'),
            *(gateway.post('/people', f'person-{n}', json={'name': name}) for n, (name, _) in enumerate(NAMES))]


class Handover:
    """A gateway of the first build that has stored operations. `switch` selects the second build."""

    def __init__(self, builds, start_gate, monkeypatch, upstream, **sections):
        self.switch = lambda: monkeypatch.setattr(harness.gate, 'BINARY', BUILDS[builds[1]])
        monkeypatch.setattr(harness.gate, 'BINARY', BUILDS[builds[0]])
        assert harness.gate.is_static() == (builds[0] == 'static')
        self.upstream = upstream
        upstreams = {'default': {'url': upstream.url}, 'signed': {'url': upstream.url, 'credential': 'token'}}
        self.gateway = gateway = start_gate(ruled(upstream, ACTIONS, upstreams=upstreams, **sections))
        succeed('secret', 'set', 'token', '--data', gateway.data, stdin=SECRET)
        self.key = gateway.key('acme', 'bot')['key']
        self.first = write_all(gateway)
        assert {response.outcome for response in self.first} == {'created'}
        upstream.plan('/deploy', drop())
        assert gateway.post('/deploy', 'lost', json={'name': 'Zürich'}).state == 'unknown'

    def assert_nothing_runs_again(self):
        gateway, sent = self.gateway, len(self.upstream.seen())
        assert ([(each.outcome, each.operation, each.body) for each in write_all(gateway)] ==
                [('replayed', each.operation, each.body) for each in self.first])
        assert gateway.post('/json', 'json', json={'é': 2}).status == 422
        for n, (_, other) in enumerate(NAMES):
            assert gateway.post('/people', f'again-{n}', json={'name': other}).outcome != 'created'
        assert gateway.post('/deploy', 'lost', json={'name': 'Zürich'}).status == 503
        assert gateway.post('/deploy', 'next', json={'name': 'Zürich'}).slug == 'lock-held'
        assert len(self.upstream.seen()) == sent

    def assert_new_writes_run(self):
        """With the API key's hash and the vault's secret."""
        assert self.gateway.post('/signed', 'new', headers={'Counterfoil-Key': self.key}).outcome == 'created'
        assert [seen.get('Authorization') for seen in self.upstream.seen('/signed')] == [f'Bearer {SECRET}']


@pytest.fixture(params=[('debian', 'static'), ('static', 'debian')], ids='-to-'.join)
def hand_over(request, start_gate, monkeypatch):
    upstream = Upstream()
    yield lambda **sections: Handover(request.param, start_gate, monkeypatch, upstream, **sections)
    upstream.stop()


def verify_audit_log(data):
    succeed('audit', 'verify', '--state', data, '--vkey', (data / 'keys' / 'audit.vkey').read_text().strip())
    return read_entries(data / 'audit')


@pytest.mark.parametrize('end', ['stop', 'kill9'])
def test_a_data_directory(hand_over, end):
    # After SIGKILL, the second build recovers the first one's write-ahead log.
    case = hand_over()
    gateway = case.gateway
    getattr(gateway, end)()
    case.switch()
    before = verify_audit_log(gateway.data) if end == 'stop' else []
    gateway.restart()
    case.assert_nothing_runs_again()
    case.assert_new_writes_run()
    gateway.stop()
    after = verify_audit_log(gateway.data)
    assert after[:len(before)] == before and len(after) > max(len(before), len(case.first))


def test_a_backup(hand_over, tmp_path):
    case = hand_over()
    gateway = case.gateway
    succeed('backup', tmp_path / 'backup', '--data', gateway.data)
    gateway.stop()
    shutil.rmtree(gateway.data)
    case.switch()
    succeed('restore', tmp_path / 'backup', '--data', gateway.data)
    gateway.restart()
    succeed('restore', '--acknowledge', '--data', gateway.data)
    case.assert_nothing_runs_again()
    case.assert_new_writes_run()
    gateway.stop()
    assert verify_audit_log(gateway.data)


def test_a_postgresql_database(hand_over, tmp_path):
    case = hand_over(store=shared_server().create(), master_key={'file': write_key(tmp_path / 'master.key')})
    case.gateway.stop()
    case.switch()
    case.gateway.restart()
    case.assert_nothing_runs_again()
    case.assert_new_writes_run()
