"""The Python and npm clients, installed from a built package and from a git URL."""
import json
import os
import re
import shutil
import sys

import pytest

from commands import run
from harness.gate import ROOT

LICENSE = (ROOT / 'LICENSE').read_text()
PYTHON = '''import counterfoil, sys
print(counterfoil.send('POST', sys.argv[1], task='t', step='s', json={})['outcome'])'''
NODE = '''import {send} from 'counterfoil';
console.log((await send('POST', process.argv[1], {task: 't', step: 's', json: {}})).outcome);'''


@pytest.fixture
def repository(tmp_path):
    """A git repository with the current client sources. Building there leaves the checkout clean."""
    copy = tmp_path / 'repository'
    shutil.copytree(ROOT / 'bindings', copy / 'bindings')
    for name in 'package.json', 'LICENSE', '.gitignore':
        shutil.copy(ROOT / name, copy)
    for command in ['init'], ['add', '.'], ['commit', '-m', 'Add the clients']:
        run('git', '-c', 'user.name=test', '-c', 'user.email=test@example.test', *command, cwd=copy)
    return copy


@pytest.fixture
def check_client(gate, upstream, tmp_path):
    def check(*command):
        env = {'PATH': os.environ['PATH'], 'HOME': str(tmp_path)}
        url = f'http://127.0.0.1:{gate.port}/charges'
        assert [run(*command, url, cwd=tmp_path, env=env) for _ in range(2)] == ['created\n', 'replayed\n']
        assert upstream.effects('/charges') == 1
    return check


@pytest.mark.parametrize('source', ['wheel', 'git'])
def test_python(source, repository, check_client, tmp_path):
    run(sys.executable, '-m', 'venv', '--without-pip', '--system-site-packages', tmp_path / 'venv')
    python, offline = tmp_path / 'venv/bin/python', ['--no-index', '--no-build-isolation']
    target = f'git+file://{repository}#subdirectory=bindings/python'
    if source == 'wheel':
        run(python, '-m', 'pip', 'wheel', *offline, repository / 'bindings/python', cwd=tmp_path)
        [target] = tmp_path.glob('*.whl')
    run(python, '-m', 'pip', 'install', *offline, target)
    assert [path.read_text() for path in (tmp_path / 'venv/lib').rglob('LICENSE')] == [LICENSE]
    check_client(python, '-c', PYTHON)


@pytest.mark.parametrize('source', ['tarball', 'git'])
def test_npm(source, repository, check_client, tmp_path):
    (tmp_path / 'package.json').write_text('{}')
    target = f'git+file://{repository}'
    if source == 'tarball':
        run('npm', 'pack', repository / 'bindings/npm', cwd=tmp_path)
        [target] = tmp_path.glob('*.tgz')
    run('npm', 'install', '--offline', '--no-audit', target, cwd=tmp_path)
    assert (tmp_path / 'node_modules/counterfoil/LICENSE').read_text() == LICENSE
    check_client('node', '--input-type=module', '-e', NODE)


@pytest.mark.parametrize('page', ['docs/guide/installation.md', 'bindings/npm/README.md'])
def test_npm_from_a_checkout_outlives_it(page, repository, tmp_path):
    # Shows that the documented command copies the library, and that the documented setting keeps the copy.
    text = (ROOT / page).read_text()
    [command] = re.findall(r'`(npm install [^`]*)\./bindings/npm`', text)
    [setting] = re.findall(r"`(\S+)` to your project's `.npmrc`", text)
    script = "import {send} from 'counterfoil'; console.log(typeof send);"
    (tmp_path / 'package.json').write_text('{}')
    run(*command.split(), repository / 'bindings/npm', '--offline', '--no-audit', cwd=tmp_path)
    repository.rename(tmp_path / 'moved')
    assert run('node', '--input-type=module', '-e', script, cwd=tmp_path) == 'function\n'
    (tmp_path / '.npmrc').write_text(setting)
    run('npm', 'install', '--offline', '--no-audit', cwd=tmp_path)
    assert run('node', '--input-type=module', '-e', script, cwd=tmp_path) == 'function\n'


def test_both_npm_manifests_agree():
    root = json.loads((ROOT / 'package.json').read_text().replace('./bindings/npm/', './'))
    client = json.loads((ROOT / 'bindings/npm/package.json').read_text())
    assert {name for name in client if client[name] != root.get(name)} == {'type', 'files'}
