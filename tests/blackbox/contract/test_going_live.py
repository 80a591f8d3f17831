"""Warnings about edits and leftovers that would turn the protection off."""
import json

import pytest

from harness.changes import reload
from harness.drilled import PAY, PAYS_TWO, User, command_of
from harness.gate import command


def file(url, **upstream):
    return json.dumps({'version': 2, 'upstreams': {'default': {'url': url, **upstream}}, 'undeclared': 'deny',
                       'actions': {'pay': {'route': PAY, 'unique': {'by': ['invoice']}}}})


@pytest.fixture
def user(tmp_path):
    with User(tmp_path) as user:
        yield user


def test_run_names_a_dropped_host_until_it_is_back(user):
    def run(script='true', **upstream):
        user.file.write_text(file(user.api.url, **upstream))
        return user.run('run', '--config', user.file, '--', *command_of(script)).stderr

    assert 'warning' not in run(hosts=['alias.test', 'unused.test']) + run(PAYS_TWO, hosts=['alias.test'])
    for _ in range(2):
        text = run(hosts=['later.test'])
        assert text.count('no longer include') == 1 and 'alias.test, which has live business keys' in text
    assert 'warning' not in run(PAYS_TWO, hosts=['alias.test']) and len(user.api.runs[0]) == 2


def test_serve_names_a_dropped_host_while_its_keys_live(user, start_gate):
    def warnings():
        return sum('no longer include alias.test' in line for line in gate.log)

    gate = start_gate(None, file(user.api.url, hosts=[user.api.host, 'alias.test']))
    paid = gate.post('/v1/payments', headers=[('Counterfoil-Key', gate.key('shop', 'bot')['key'])], json={'invoice': 1})
    assert not reload(gate, file(user.api.url)) and warnings() == 1
    gate.stop()
    since = len(gate.log)
    gate.start().wait_log('no longer include alias.test', since)
    freed = command('op', 'repeat', paid.get('Operation-Id'), '--free-key', '--why', 'test', '--data', gate.data)
    assert freed.returncode == 0, freed.stderr
    assert not reload(gate, file(user.api.url)) and warnings() == 2


def test_commands_name_both_stores(user, start_gate):
    """They take the file's only if its gateway alone is running."""
    def chosen():
        text = user.run('op', 'list').stderr
        assert f'has its store in {own.data}, but {left.data} exists too' in text
        return next(gate for gate in (own, left) if f'using the gateway in {gate.data}\n' in text)

    own, left = (start_gate(None, file(user.api.url), data=user.home / name) for name in ('own', 'counterfoil-data'))
    for data in left.data, 'missing':
        user.file.write_text(f'version: 2\ndata: {data}\n')
        assert 'warning' not in user.run('op', 'list').stderr
    user.file.write_text('version: 2\ndata: own\n')
    assert chosen() is left
    left.kill9()
    assert chosen() is own
    assert user.run('key', 'create', '--account', 'shop', '--agent', 'newcomer').returncode == 0
    assert b'newcomer' in own.operator('/api/keys').body
    own.kill9()
    assert chosen() is left


def test_credential_file_has_only_the_secret(user):
    """The warning does not show it."""
    path = user.home / 'token'
    user.file.write_text(file(user.api.url, credential={'file': str(path)}, accounts='all'))
    wrapped = ['Bearer s3cret', '"s3cret"', "'s3cret'", 'TOKEN=s3cret', 'export TOKEN="s3cret"']
    for text in *wrapped, 's3cret', 's3cret=', 's3cret==', 'a.s3cret=b':
        path.write_text(text + '\n')
        checked = user.run('config', 'check', user.file)
        assert ('is sent as it is' in checked.stderr) == (text in wrapped)
        assert checked.returncode == 0 and 's3cret' not in checked.stderr
