"""A generated file, or the README's, finds its records from another checkout."""
import re
import shutil
import subprocess

import pytest
import yaml

from harness.gate import ROOT, command
from harness.openapi import STRING, document, operation, record

PAYMENTS = 'actions:\n  payments: {route: POST /v1/payments, unique: {by: [invoice_id]}}\n'
API = document({'/v1/payments': operation(record(invoice_id=STRING))}, servers=[{'url': 'http://127.0.0.1:9000'}])


def generate(source: str, directory) -> str:
    directory.mkdir(exist_ok=True)
    if source == 'readme':
        return re.search(r'```yaml config\n(.*?)```', (ROOT / 'README.md').read_text(), re.S)[1]
    if source == 'import':
        (directory / 'api.yaml').write_text(yaml.safe_dump(API))
        return command('config', 'import-openapi', 'api.yaml', '--protect', 'POST /v1/payments by invoice_id',
                       cwd=directory).stdout
    options = ['--starter'] if source == 'starter' else []
    return command('config', 'example', *options, cwd=directory).stdout + PAYMENTS


def pay(directory, upstream, home) -> None:
    options = {'cwd': directory, 'env': {'HOME': str(home)}}
    done = command('run', '--config', 'gate.yaml', '--', 'curl', '-fsS', f'{upstream.url}/v1/payments',
                   '--json', '{"invoice_id": "INV-7"}', **options)
    stopped = command('stop', **options)
    assert done.returncode == stopped.returncode == 0, done.stderr + stopped.stderr


@pytest.mark.parametrize('source', ['readme', 'starter', 'example', 'import'])
def test_two_checkouts_pay_once(upstream, tmp_path, source) -> None:
    text, mark = generate(source, tmp_path / 'first').replace('http://127.0.0.1:9000', upstream.url), upstream.mark()
    assert 'undeclared' not in yaml.safe_load(text)
    for checkout in tmp_path / 'first', tmp_path / 'second':
        checkout.mkdir(exist_ok=True)
        (checkout / 'gate.yaml').write_text(text)
        pay(checkout, upstream, tmp_path)
        shutil.rmtree(checkout)
    assert upstream.effects(since=mark) == 1


@pytest.mark.parametrize('source', ['starter', 'example', 'import'])
def test_each_directory_has_its_own_name(tmp_path, source) -> None:
    first, again, other = (yaml.safe_load(generate(source, tmp_path / name))['data'] for name in 'aab')
    assert first == again != other


def test_new_file_keeps_the_default_directory_that_is_in_use(upstream, tmp_path) -> None:
    config, mark = tmp_path / 'gate.yaml', upstream.mark()
    config.write_text(f'version: 2\nupstreams: {{default: {{url: "{upstream.url}"}}}}\n{PAYMENTS}')
    pay(tmp_path, upstream, tmp_path)
    config.write_text(generate('starter', tmp_path).replace('http://127.0.0.1:9000', upstream.url))
    pay(tmp_path, upstream, tmp_path)
    assert yaml.safe_load(config.read_text())['data'] == str(tmp_path / 'counterfoil-data')
    assert upstream.effects(since=mark) == 1


def test_dockerfiles_own_file_loads(tmp_path) -> None:
    script = re.search(r'RUN (printf .*?)>/etc/counterfoil/gate.yaml', (ROOT / 'Dockerfile').read_text(), re.S)[1]
    (tmp_path / 'gate.yaml').write_text(text := subprocess.check_output(['sh', '-c', script], text=True))
    assert command('config', 'check', tmp_path / 'gate.yaml').returncode == 0
    assert yaml.safe_load(text)['data'] == '/var/lib/counterfoil'
