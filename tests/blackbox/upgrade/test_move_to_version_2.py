"""The keys that release 0.6.0 stored keep their scope and their answers under a version 2 file.

On PostgreSQL, this program makes them with a version 1 file. To regenerate keys-0.6.0.tar.xz, run this module as
test_business_keys.py describes.
"""
import contextlib
import dataclasses
import json
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import types
import uuid

import pytest

from harness.changes import accept, reload, result_of
from harness.client import Connection
from harness.gate import Gate, command
from harness.mcp import SERVER, outcome
from harness.mcp_http import MODERN
from harness.ports import reserve
from harness.postgres import ON_POSTGRES
from harness.remote_mcp import RemoteClient
from harness.run import Shell
from harness.upstream import answer

from .keyless import ORIGIN
from .record import without_owner
from .scenario import start_upstream

FIXTURE = pathlib.Path(__file__).with_name('keys-0.6.0.tar.xz')
FIRST = {'invoice': 'A', 'part': 1, 'amount': 49}
ROUTE = {'route': 'POST /shops/{shop}/pay'}
UNIQUE = {'by': ['invoice', 'shop', 'part'], 'for': 'forever'}
TYPED = ROUTE | {'unique': UNIQUE, 'unknown_fields': 'keep',
                 'fields': {'invoice': {'type': 'string'}, 'part': {'type': 'integer'}}}
PLAIN = {'actions': {'payments': TYPED}}
NAMED = {'undeclared': 'record', 'actions': {'payments': ROUTE | {'unique': UNIQUE}}}
KEYED = {'actions': {'payments': ROUTE | {'retention': '36500d'}}}
ONLY = ('--only', 'POST /shops/*/pay by invoice,part for forever')
ONLY_TOOL = ('--only', 'tool:write by invoice,part for forever')


def tool(*by):
    return {'undeclared': 'record', 'mcp_servers': {'shop': {}},
            'actions': {'pay': {'tool': 'shop/write', 'unique': {'by': by, 'for': 'forever'}}}}


@dataclasses.dataclass
class SetUp:
    entrance: str
    settings: dict
    options: tuple = ()


REMOTE = {'upstreams': {'api': {'url': f'http://{ORIGIN}/mcp'}}, 'mcp_servers': {'shop': {'upstream': 'api'}}}
SET_UPS = {
    'serve': SetUp('serve', PLAIN),
    'serve-global': SetUp('serve', {'actions': {'payments': TYPED | {'unique': UNIQUE | {'scope': 'global'}}}}),
    'serve-record': SetUp('serve', NAMED),
    'serve-keyed': SetUp('serve', KEYED),
    'proxy': SetUp('proxy', NAMED | {'accounts': {'from': 'key'}}),
    'run': SetUp('run', PLAIN),
    'run-record': SetUp('run', NAMED),
    'run-only': SetUp('run', {'upstreams': {}}, ('--host', ORIGIN, *ONLY)),
    'run-keyed': SetUp('run', KEYED),
    'run-task': SetUp('run', KEYED, ('--task', 'billing')),
    'wrapped': SetUp('wrapped', tool('invoice', 'part'), ('--name', 'shop')),
    'wrapped-only': SetUp('wrapped', {}, ONLY_TOOL),
    'remote': SetUp('remote', tool('invoice', 'part') | REMOTE, ('--host', ORIGIN)),
    'remote-only': SetUp('remote', {'upstreams': {}}, ('--host', ORIGIN, *ONLY_TOOL)),
}


class Site(Shell):
    """One data directory, and a client at one entrance."""

    def __init__(self, home, upstream, entrance):
        super().__init__(home)
        self.upstream, self.entrance, self.gate = upstream, entrance, None

    def file(self, settings, **default):
        settings = {'upstreams': {'default': {'url': f'http://{ORIGIN}', 'hosts': [ORIGIN], **default}}, **settings}
        return {name: value for name, value in settings.items() if value}

    def begin(self, file, *options):
        self.end()
        self.headers = {'Content-Type': 'application/json', 'X-Merchant-Id': 'm1', 'X-Zone': 'eu'}
        if self.entrance == 'wrapped':  # the server's identity is the same on every machine
            fixed = ('env', '-i', '-C', '/', f'TERM_PYTHON={sys.executable}', f'TERM_SERVER={SERVER}',
                     f'TERM_HOME={self.home}')
            self.client = self.attach(*self.configure(**file), *options, '--wrap', '--', '/bin/sh', '-c',
                                      'exec "$TERM_PYTHON" -IS "$TERM_SERVER" "$TERM_HOME"', parent=fixed)
            return
        if self.entrance in ('serve', 'proxy'):
            proxy = f'127.0.0.1:{reserve()}'
            file = file | ({'proxy': {'listen': proxy}} if self.entrance == 'proxy' else {})
            self.data.parent.mkdir(parents=True, exist_ok=True)
            self.gate = Gate(self.home / 'serve', config=file, data=self.data).start()
            self.port, self.origin = self.gate.port, ''
            if file.get('accounts', {}).get('from', 'key' if 'version' in file else '') == 'key':
                self.variables['COUNTERFOIL_KEY'] = self.headers['Counterfoil-Key'] = self.gate.key('shop', 'a')['key']
        if self.entrance != 'serve':
            run = self.open(*(('--gateway', f'http://{proxy}') if self.gate else self.configure(**file)), *options)
            self.last_run, self.port, self.origin = run, run.port, f'http://{ORIGIN}'
            self.headers |= {'Host': ORIGIN, 'Proxy-Authorization': run.authorization}
            self.client = RemoteClient(run, types.SimpleNamespace(host=ORIGIN, tls=None), MODERN)

    def pay(self, token='first', key=None, **fields):
        if self.entrance == 'wrapped':
            return outcome(self.client.call(**FIRST | fields)).replace('created', 'sent')
        if self.entrance == 'remote':
            self.upstream.plan('/mcp', answer(200, body=b'{"jsonrpc": "2.0", "id": 0, "result": {"content": []}}'))
            self.client.headers['Authorization'] = f'Bearer {token}'
            return result_of(self.upstream, lambda: 403 if self.client.ask(
                'tools/call', name='write', arguments=FIRST | fields).result().get('isError') else 200)
        headers = self.headers | {'Authorization': f'Bearer {token}', 'Idempotency-Key': key or str(uuid.uuid4())}
        with Connection(self.port) as connection:
            return result_of(self.upstream, lambda: connection.request(
                'POST', self.origin + '/shops/7/pay', headers, json.dumps(FIRST | fields).encode()).status)

    def end(self):
        self.stop()
        self.clients.clear()
        if self.gate:
            self.gate.stop()


def make_keys(site, name):
    site.begin(site.file(SET_UPS[name].settings), *SET_UPS[name].options)
    assert site.pay(key='k1') == 'sent'
    site.end()


@pytest.fixture
def site(tmp_path, name):
    if ON_POSTGRES and name == 'run-task':
        pytest.skip('on PostgreSQL, a version 1 task needs an API key')
    with contextlib.ExitStack() as stack:
        upstream = start_upstream()
        stack.callback(upstream.stop)
        site = Site(tmp_path, upstream, SET_UPS[name].entrance)
        stack.callback(site.end)
        if ON_POSTGRES:
            make_keys(site, name)
        else:
            site.data.mkdir(0o700, parents=True)
            subprocess.run(['tar', '--no-same-owner', '--strip-components=1', '-xpf', FIXTURE, '-C', site.data, name],
                           check=True)
        yield site


def moved(*by, name='charges'):
    return {'version': 2,
            'actions': {name: {'route': 'POST /shops/{store}/pay'} | ({'unique': {'by': by}} if by else {})}}


@pytest.mark.parametrize('name, with_other_token', [
    ('serve', 'sent'), ('serve-global', 403), ('serve-record', 'sent'), ('proxy', 'replayed'), ('run', 403),
    ('run-record', 403), ('run-only', 403)])
def test_business_key_holds(site, with_other_token):
    """It also renames the action and its parameter, reorders its key, drops its fields and changes the accounts."""
    site.begin(site.file(moved('part', 'invoice')))
    assert [site.pay(), site.pay(key='k1'), site.pay(amount=490), site.pay(part=2)] == ['replayed'] * 3 + ['sent']
    site.begin(site.file(moved('part', 'invoice', 'amount') | {'accounts': {'tenant_headers': ['X-Zone']}}))
    assert [site.pay(), site.pay('second')] == ['replayed', with_other_token]
    if site.entrance != 'serve':
        site.begin(site.file(moved('part', 'invoice'), same_user=True))
        assert site.pay('second') == 'replayed'


@pytest.mark.parametrize('name', ['wrapped', 'wrapped-only', 'remote', 'remote-only'])
def test_key_of_a_tool_holds(site):
    if site.entrance == 'wrapped':
        site.begin(tool('part', 'invoice', 'amount') | {'version': 2}, '--name', 'shop')
    else:
        site.begin(tool('part', 'invoice', 'amount') | REMOTE | {'version': 2})
        assert site.pay('second') == 403
    assert [site.pay(), site.pay(part=2)] == ['replayed', 'sent']


@pytest.mark.parametrize('name', ['run-record'])
def test_replay_for_other_fields_is_reported(site):
    site.begin(site.file(moved('part', 'invoice')))
    assert site.pay(amount=490) == 'replayed'
    assert site.last_run.end() and 'fields that its version 1 key ignores' in str(site.last_run.report)


@pytest.mark.parametrize('name', ['remote'])
def test_key_of_a_tool_holds_at_a_new_address(site):
    api = {'url': f'http://localhost:{site.upstream.port}/mcp', 'moved_from': f'http://{ORIGIN}/mcp'}
    site.begin(tool('invoice', 'part') | REMOTE | {'version': 2, 'upstreams': {'api': api}})
    assert [site.pay(), site.pay(part=2)] == ['replayed', 'sent']


@pytest.mark.parametrize('by', [(), ('invoice',)])
@pytest.mark.parametrize('name', ['serve-keyed', 'run-keyed'])
def test_idempotency_key_holds_in_the_new_account(site, by):
    site.begin(site.file(moved(*by, name='payments')))
    assert [site.pay(key='k1'), site.pay(key='k1', amount=490), site.pay(invoice='B')] == ['replayed', 422, 'sent']
    if site.gate:
        status = site.gate.get('/.counterfoil/operations?token=k1', account='Bearer first', headers=site.headers)
        assert b'"completed"' in status.body
        return
    assert site.pay('second', 'k1') == 403
    site.begin(site.file(moved(*by, name='payments'), same_user=True))
    assert site.pay('second', 'k1') == 'replayed'


@pytest.mark.parametrize('name, settings, default, cause', [
    ('run', moved('invoice'), {}, 'lost a part of its key: part'),
    ('run-only', moved('invoice'), {}, 'lost a part of its key: part'),
    ('run-record', moved(), {}, 'no `unique`'),
    ('run-record', moved('invoice', 'part', name='payments'), {'url': 'http://127.0.0.1:1'}, 'moved_from'),
    ('run-task', moved('invoice'), {}, 'only a version 1 task')])
def test_file_that_would_free_a_key_needs_acceptance(site, settings, default, cause):
    options = site.configure(**site.file(settings, **default))
    refusal = site.under(options, ['true']).stderr
    assert 'free 1 live key:' in refusal and cause in refusal
    accept(refusal)
    assert [site.under(options, ['true']).returncode for _ in range(2)] == [0, 0]


@pytest.mark.parametrize('name', ['serve', 'serve-record'])
def test_reload_moves_a_running_gateway(site, name):
    accounts = {'accounts': {'from': 'credential'}}
    site.begin(site.file(SET_UPS[name].settings))
    assert 'lost a part of its key' in reload(site.gate, site.file(moved('invoice') | accounts))
    assert site.pay(invoice='B') == 'sent'
    assert not reload(site.gate, site.file(moved('amount', 'invoice', 'part') | accounts))
    assert [site.pay(), site.pay(invoice='B')] == ['replayed'] * 2


@pytest.mark.parametrize('name', ['serve', 'serve-global', 'serve-record', 'proxy', 'run', 'run-record', 'run-only'])
def test_erased_business_key_holds(site, name):
    """Its summary no longer shows the key's parts or their order."""
    site.begin(site.file(SET_UPS[name].settings), *SET_UPS[name].options)
    [write] = site.ask('op', 'list', '--data', site.data)['operations']
    site.ask('op', 'erase', write['id'], '--why', 'asked', '--data', site.data)
    assert site.pay() == 410
    if site.entrance == 'serve':
        accounts = {'accounts': {'from': 'credential'}}
        assert 'erased write' in reload(site.gate, site.file(moved('part', 'store', 'invoice') | accounts))
    if site.gate:  # only a run has recorded them
        site.begin(site.file(moved('invoice', 'store', 'part')))
    site.begin(site.file(moved('part', 'invoice')))
    assert [site.pay(), site.pay(part=2)] == [410, 'sent']


def main():
    assert ' 0.6.0' in command('--version').stdout
    with tarfile.open(FIXTURE, 'w:xz') as archive, contextlib.ExitStack() as stack:
        upstream = start_upstream()
        stack.callback(upstream.stop)
        for name, set_up in SET_UPS.items():
            site = Site(pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory())), upstream, set_up.entrance)
            stack.callback(site.end)
            make_keys(site, name)
            for member in ('counterfoil.db', 'keys', 'audit'):
                archive.add(site.data / member, f'{name}/{member}', filter=without_owner)


if __name__ == '__main__':
    main()
