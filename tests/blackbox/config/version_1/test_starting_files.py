"""The cases of ../test_starting_files.py that only version 1 has."""
import pytest
import yaml

from harness.gate import command
from harness.openapi import run_import

from ..test_starting_files import API, FIELDS, PAYMENT, UPSTREAM, check


def test_serve_says_which_rules_apply_to_a_business_key(start_gate, upstream):
    text = UPSTREAM.replace('http://127.0.0.1:9000', upstream.url) + PAYMENT + FIELDS
    gate = start_gate(config=text)
    assert 'config upgrade' in gate.wait_log('config-version', seconds=30)
    gate.reload('version: 1\n' + text)
    gate.stop()
    assert sum('config-version' in line for line in gate.log) == 1


def test_check_says_which_rules_apply(tmp_path):
    done = check(tmp_path, UPSTREAM)
    assert (done.returncode, done.stdout) == (0, 'gate.yaml is valid\n')
    assert "version 1's rules apply" in done.stderr and 'config upgrade' in done.stderr
    assert check(tmp_path, 'version: 1\n' + UPSTREAM).stderr == ''
    assert 'version' not in check(tmp_path, UPSTREAM, '--json').stdout


@pytest.mark.parametrize('field', ['invoice_id', '/invoice/id'])
def test_an_undeclared_key_field_suggests_version_2(tmp_path, field):
    text = UPSTREAM + PAYMENT.replace('invoice_id', field)
    errors = check(tmp_path, text).stderr
    assert '; add `version: 2`' in errors and 'config upgrade' in errors
    assert 'version' not in check(tmp_path, 'version: 1\n' + text).stderr
    assert check(tmp_path, 'version: 2\n' + text).returncode == 0


@pytest.mark.parametrize('words', ['example', 'example --starter', 'import-openapi api.yaml'])
def test_without_the_option_there_is_only_a_hint(tmp_path, words):
    (tmp_path / 'api.yaml').write_text(yaml.safe_dump(API))
    plain, one, three = (command('config', *words.split(), *more, cwd=tmp_path)
                         for more in ([], ['--version', '1'], ['--version', '3']))
    assert (plain.returncode, plain.stdout) == (0, one.stdout) and yaml.safe_load(one.stdout).get('version', 1) == 1
    assert '--version 2' in plain.stderr and '--version' not in one.stderr
    assert (three.returncode, three.stdout) == (2, '')


def test_protect_needs_version_2(tmp_path):
    done = run_import(tmp_path, API, '--protect', 'op:pay per task')
    assert (done.returncode, done.stdout) == (2, '') and '--protect needs --version 2' in done.stderr
