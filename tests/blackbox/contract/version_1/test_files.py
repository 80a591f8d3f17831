"""What a version 1 file cannot contain, and what a command without a file gets beside a version 2 file."""
import pytest

from harness.postgres import ON_POSTGRES

from .. import test_probe_programs, test_version_2_file
from ..test_version_2_file import check, settings

ERRORS = [
    ('version: 1', 'same_user: true', '', 'same_user needs a version 2 file'),
    ('version: 1', '', 'unique: {per: task}', 'unique.per needs a version 2 file'),
    ('version: 1', '', 'succeeded_when: [{at: /id}]', 'succeeded_when needs a version 2 file'),
]
needs_default_store = pytest.mark.skipif(ON_POSTGRES, reason='only a file selects PostgreSQL')
shell = test_version_2_file.shell


def test_settings_of_version_2_are_errors(shell):
    for *parts, message in ERRORS:
        checked = check(shell, *parts)
        assert checked.returncode == 2 and message in checked.stderr, (parts, checked.stderr)
        assert checked.stderr.count('checked.yaml:') == 1, checked.stderr


def test_probe_program_is_an_error(tmp_path):
    is_valid, text = test_probe_programs.check(tmp_path, test_probe_programs.PROBE, 1)
    assert not is_valid and 'version: 2' in text, text


@needs_default_store
@pytest.mark.every_case
@pytest.mark.parametrize('state', ['running', 'stopped', 'deleted', 'edited'])
def test_remembered_file_changes_no_other_command(shell, upstream, path, state):
    # Shows that a run without --config gets version 1's protection, and not the file's `deny`.
    strict = settings('undeclared: deny', url=upstream.url)
    config = shell.configure(**strict | {'version': 1 if state == 'edited' else 2})
    shell.open(*config).end()
    shell.configure(**strict)
    if state != 'running':
        shell.stop_gateway()
    if state == 'deleted':
        config[1].unlink()
    run = shell.open('--host', f'127.0.0.1:{upstream.port}', '--once', 'POST /*')
    assert [run.curl('-d', 'n=1', upstream.url + path)[0] for _ in range(2)] == [201, 201]
    assert upstream.effects(path) == 1


@needs_default_store
def test_remembered_version_1_file_stays(shell, upstream, path):
    # Shows that naming a version 2 file does not take the earlier file's rules from other commands.
    (shell.home / 'old.yaml').write_text('undeclared: deny')
    shell.open('--config', 'old.yaml', '--data', shell.data).end()
    shell.open(*shell.configure(**settings(url=upstream.url))).end()
    assert shell.open('--host', f'127.0.0.1:{upstream.port}').curl('-d', 'n=1', upstream.url + path)[0] == 403
    assert upstream.effects(path) == 0
