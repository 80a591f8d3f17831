"""The example's type annotations and dependencies."""
import json

from harness.gate import ROOT
from support_agent.agents import EXAMPLE
from workers.programs import output


def test_tsc(shell):
    # Shows that the example passes `tsc --strict` with the SDKs' own types.
    output(shell, 'node', ROOT / 'tests/interop/node_modules/.bin/tsc', '--strict', '--noEmit', '--checkJs',
           '--skipLibCheck', '--module', 'nodenext', '--types', 'node', *shell.home.glob('*.mjs'))


def test_users_install_the_tested_versions():
    # Shows that the example pins the versions that these tests run.
    example, tested = (json.loads((directory / 'package.json').read_text())['dependencies']
                       for directory in (EXAMPLE, ROOT / 'tests/interop'))
    assert example.items() <= tested.items()
