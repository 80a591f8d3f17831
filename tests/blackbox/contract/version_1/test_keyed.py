"""The cases of ../test_keyed.py that have a version 1 file."""
import json

import pytest

from harness.gate import command
from harness.upstream import drop

from .. import test_keyed as shared
from ..table.test_keyed import RENEWED, new_key
from ..test_keyed import SHOP, problem

one_system_root, start, upstream = shared.one_system_root, shared.start, shared.upstream


@pytest.mark.parametrize('kind', ['run', 'data', 'wrapped', 'remote'])
def test_keys_of_version_1_replay(start, kind):
    accounts = {'accounts': {'from': 'key'}} if kind == 'data' else {}
    job = start(kind)
    entrance = job.entrance
    keyed, old = entrance.file, json.loads(json.dumps(entrance.file()))
    for name, upstream in old.get('upstreams', {}).items():
        upstream['hosts'] = [entrance.banks[name].host]
    entrance.file = lambda: old | {'version': 1, 'undeclared': 'protect', **accounts}
    entrance.restart()
    first = job.is_sent(key=(key := new_key()), attempt=int(kind != 'data'))
    entrance.file = keyed
    entrance.restart()
    job.is_replayed(first, key=key)
    job.is_refused('key-reused', key=key, amount=490)
    job.is_refused('key-reused', key=key, name='memo')
    job.is_refused('key-reused', key=key, name='pay')
    job.request(0, key=key, token=RENEWED)
    job.is_sent(key=key, account='second', token=RENEWED)


@pytest.mark.parametrize('has_api_keys', [False, True])
def test_upgrade_sets_it_and_stored_keys_replay(start_gate, upstream, tmp_path, has_api_keys):
    (tmp_path / 'old.yaml').write_text(old := f'upstreams:\n  default: {{url: "{upstream.url}"}}\n')
    gate = start_gate(None, old)
    first = gate.post('/notes', key := new_key(), account=SHOP)
    upstream.plan('/notes', drop())
    gate.post('/notes', 'lost', account=SHOP)
    upgrade = command('config', 'upgrade', tmp_path / 'old.yaml')
    assert 'undeclared: keyed' in upgrade.stdout and 'protect becomes keyed' in upgrade.stderr
    gate.stop()
    new = upgrade.stdout
    gate.write_config(new.replace('from: credential', 'from: key') if has_api_keys else new)
    gate.restart()
    caller = {'account': SHOP, 'headers': [('Counterfoil-Key', gate.key('shop', 'bot')['key'])] * has_api_keys}
    retry = gate.post('/notes', key, **caller)
    assert (retry.outcome, retry.body) == ('replayed', first.body)
    assert problem(gate.post('/notes', 'lost', **caller)) == 'outcome-unknown'
    assert problem(gate.post('/v2/notes', key, **caller)) == 'key-reused'
    assert upstream.effects('/notes') == 2


def test_version_1_file_refuses_it(tmp_path):
    (tmp_path / 'gate.yaml').write_text('undeclared: keyed\nupstreams: {default: {url: "http://127.0.0.1:1"}}\n')
    done = command('config', 'check', tmp_path / 'gate.yaml')
    assert done.returncode != 0 and 'add `version: 2`' in done.stderr
