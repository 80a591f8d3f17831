"""The cases of ../test_command_line.py that only version 1 has."""
import re

import pytest

from harness.gate import command

from ..test_command_line import check


@pytest.mark.parametrize('name', ['run', 'mcp', 'drill'])
def test_help_lists_the_options_that_version_2_rejects_last(name, tmp_path):
    (tmp_path / 'file.yaml').write_text('version: 2\n')
    current, old = command('help', name).stdout.split('\nVersion 1 options:\n')
    options = re.findall(r'^  (--\S+)( [A-Z]+)?', old, re.M)
    assert len(options) > 5
    for option, value in options:
        values = {'': [], ' DURATION': ['1m'], ' PATTERN': ['tool:pay']}[value]
        done = command(name, '--config', tmp_path / 'file.yaml', option, *values,
                       *['--wrap'] * (name == 'mcp'), '--', 'true')
        assert 'is a version 2 file' in done.stderr and option not in current


def test_the_example_is_good(tmp_path):
    # Shows that the example passes its own check, and that it speaks of the contract's settings.
    example = command('config', 'example')
    assert example.returncode == 0
    for word in ('upstreams', 'retention', 'tombstones', 'max_body', 'max_response', 'protect', 'undeclared'):
        assert word in example.stdout
    assert check(tmp_path, example.stdout).returncode == 0
