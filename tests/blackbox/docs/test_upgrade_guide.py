"""docs/guide/upgrade.md against the program.

The guide's `sh example` block writes its files. Its `sh earlier` blocks show what an earlier release did.
"""
import json
import re
import sys

import pytest

from harness.gate import BINARY, ROOT, command
from harness.mcp import SERVER
from harness.walk import shell, walk
from upgrade import conftest as upgrade

from . import test_first_steps as first_steps
from .test_first_steps import in_terminal, read

project, release_0_10_0 = first_steps.project, upgrade.release_0_10_0


@pytest.fixture
def guide(sandbox, project):
    text = read(ROOT / 'docs/guide/upgrade.md', sandbox)
    shell(scripts(text, 'example'), project)
    host = project.parent / '.cursor/mcp.json'
    host.parent.mkdir()
    host.write_text(json.dumps({'mcpServers': {'shop': {'command': sys.executable, 'args': [str(SERVER)]}}}))
    (project / 'tools.yaml').write_text(
        'version: 2\nmcp_servers: {shop: {}}\nactions: {write: {tool: shop/write, unique: {by: [id]}}}\n')
    return text


def scripts(guide, kind):
    return in_terminal(''.join(re.findall(rf'^```sh {kind}\n(.*?)^```$', guide, re.M | re.S)))


def link_program(project, program):
    (project / 'counterfoil').unlink()
    (project / 'counterfoil').symlink_to(program.resolve())


def test_the_commands_print_what_is_shown(guide, sandbox, project):
    # Shows that the steps work on a store without writes, where each invoice is paid for the first time.
    shell(in_terminal('counterfoil mcp install --yes --config tools.yaml\n'
                      'counterfoil run --config tools.yaml -- true'), project)
    assert (walk(guide, in_terminal, project), sandbox.kinds()['payments']) == (6, 2)


@pytest.mark.long
def test_the_steps_keep_the_writes_of_0_10_0(guide, sandbox, project, release_0_10_0):
    # Shows that neither invoice is paid again, and that the earlier release then refuses the store.
    link_program(project, release_0_10_0)
    shell(scripts(guide, 'earlier') + 'counterfoil mcp install --yes --config tools.yaml', project)
    assert sandbox.kinds()['payments'] == 2
    link_program(project, BINARY)
    assert (walk(guide, in_terminal, project), sandbox.kinds()['payments']) == (6, 2)

    command('stop', '--data', project / 'counterfoil-data')
    link_program(project, release_0_10_0)
    shell("! counterfoil run --config counterfoil.yaml~ -- sh pay.sh INV-3 4900", project)
    assert sandbox.kinds()['payments'] == 2
