"""The cases of ../test_keyed.py that have a version 1 file."""
import json

import pytest

from harness.gate import command

from .. import test_keyed as shared
from ..table.test_keyed import RENEWED, new_key

one_system_root, start = shared.one_system_root, shared.start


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


def test_version_1_file_refuses_it(tmp_path):
    (tmp_path / 'gate.yaml').write_text('undeclared: keyed\nupstreams: {default: {url: "http://127.0.0.1:1"}}\n')
    done = command('config', 'check', tmp_path / 'gate.yaml')
    assert done.returncode != 0 and 'add `version: 2`' in done.stderr
