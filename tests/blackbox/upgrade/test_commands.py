"""Scripts that were written for release 0.11.0 get the same exit status and standard output."""
import json
import shlex

import pytest

from harness.fault import needs_machine
from harness.gate import BINARY, command

from .indexed import unpacked

pytestmark = [needs_machine, pytest.mark.long]  # it builds the release
QUERIES = ['op list --task job-0', 'op list --state unknown', 'op list --reference pay_0',
           'op list --business-key INV-1', 'op show {payments}', 'op explain INV-0', 'op locks',
           'op runs', 'op resolve --all --happened --why checked --dry-run',
           'key list', 'secret list', 'audit show --operation {payments}']
FAILING = ['op list --state wrong', 'op explain absent', 'op cancel {payments} --why late']


def result(program, line, folder):
    done = command(*shlex.split(line), cwd=folder, env={'FAULT_PROGRAM': str(program)})
    return done.returncode, done.stdout


def without_additions(new, old):
    if isinstance(new, dict) and isinstance(old, dict):
        return {name: without_additions(new[name], old[name]) for name in new if name in old}
    if isinstance(new, list) and isinstance(old, list) and len(new) == len(old):
        return list(map(without_additions, new, old))
    return new


@pytest.mark.parametrize('line', ['config profiles', 'config import-openapi absent.json', 'op list --wrong'])
def test_output_is_the_same(release_0_11_0, tmp_path, line):
    assert result(BINARY, line, tmp_path) == result(release_0_11_0, line, tmp_path)


def test_json_about_a_store_only_gains_fields(release_0_11_0, tmp_path):
    def ask(program):
        store.gate.env['FAULT_PROGRAM'] = str(program)
        store.gate.start()
        results = {}
        for query in QUERIES + FAILING:
            status, text = result(program, query.format(**store.recording['unknown']) + ' --json --data data', tmp_path)
            results[query] = [status, list(map(json.loads, text.splitlines()))]
        store.gate.stop()
        return results

    with unpacked(tmp_path) as store:
        old, new = ask(release_0_11_0), ask(BINARY)
    assert [query for query in old if old[query][0]] == FAILING
    for query in old:
        assert without_additions(new[query], old[query]) == old[query], query
