"""The commands that read or write a version 1 file print what releases 0.7.0 and 0.8.0 did."""
import json

import pytest

from harness.gate import BINARY

from ..test_commands import both_releases, result
from ..test_released_readme import EXAMPLES, released_example

pytestmark = pytest.mark.long  # it builds the release
API = {'openapi': '3.0.3', 'info': {'title': 'Shop', 'version': '1'}, 'servers': [{'url': 'http://127.0.0.1:9000'}],
       'paths': {'/payments': {'post': {'operationId': 'pay', 'requestBody': {'content': {'application/json': {
           'schema': {'type': 'object', 'required': ['invoice'], 'properties': {'invoice': {'type': 'string'}}}}}}}}}}


@pytest.mark.parametrize('line', ['config example --starter', 'config import-openapi api.json',
                                  'config check api.json'])
@both_releases
def test_output_is_the_same(old_program, tmp_path, line):
    (tmp_path / 'api.json').write_text(json.dumps(API))
    assert result(BINARY, line, tmp_path) == result(old_program, line, tmp_path)


@pytest.mark.parametrize('release', ['0.6.0', '0.7.0'])
@pytest.mark.parametrize('verb', ['check', 'check --json', 'upgrade'])
def test_examples_are_checked_and_converted_alike(release_0_7_0, tmp_path, release, verb):
    line = f'config {verb} example.yaml'
    for name in EXAMPLES:
        (tmp_path / 'example.yaml').write_text(released_example(release, f'{name}.yaml'))
        new, old = result(BINARY, line, tmp_path), result(release_0_7_0, line, tmp_path)
        if (release, name) == ('0.7.0', 'callers') and verb != 'upgrade':
            # Since 0.9.0, its money field without `unit` gets a warning.
            assert new[0] == old[0] == 0 and 'warning' in new[1].lower()
        elif verb == 'upgrade' and 'undeclared: record' not in released_example(release, f'{name}.yaml'):
            # The conversion now keeps idempotency keys protected.
            assert new == (old[0], old[1].replace('undeclared: record', 'undeclared: keyed')), name
        else:
            assert new == old, name
