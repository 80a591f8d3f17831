"""docs/guide/upgrade.md against the program.

The blocks `sh accept`, `sh hold` and `sh convert` apply only to some readers, and have their own tests.
"""
import json
import re
import sys

import pytest

from harness.gate import BINARY, ROOT, command
from harness.mcp import SERVER
from harness.walk import OPERATION, blocks, section, shell, walk
from upgrade import conftest as upgrade

from . import test_first_steps as first_steps
from .test_first_steps import in_terminal, read

project, release_0_10_0, release_0_11_0 = first_steps.project, upgrade.release_0_10_0, upgrade.release_0_11_0

PAY = r'''curl -sS URL/v1/payments --json "{\"invoice_id\": \"$1\", \"amount\": $2, \"currency\": \"EUR\"}"'''
VERSION_1 = """\
undeclared: record
accounts: {from: project}
upstreams:
  default: {url: "http://HOST", hosts: ["HOST"]}
actions:
  payments: {route: POST /v1/payments, unique: {by: [invoice_id]}}
"""
# By `config upgrade` of 0.11.0.
CONVERTED = """\
version: 2
undeclared: record
accounts: {from: credential}
upstreams:
  default: {same_user: true, url: "http://HOST", hosts: ["HOST"]}
actions:
  payments: {route: POST /v1/payments, unique: {by: [invoice_id]}}
"""


@pytest.fixture
def guide(sandbox, project):
    text = read(ROOT / 'docs/guide/upgrade.md', sandbox)
    (project / 'pay.sh').write_text(PAY.replace('URL', sandbox.url))
    (project / 'counterfoil.yaml').write_text(VERSION_1.replace('HOST', f'127.0.0.1:{sandbox.port}'))
    (project / 'agent.yaml').write_text(blocks(text, 'config')[0][1])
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


def follow(guide, heading, project):
    return walk(section(guide, heading), in_terminal, project)


def convert(guide, project, release_0_11_0, program):
    link_program(project, release_0_11_0)
    shell(scripts(guide, 'convert'), project)
    link_program(project, program)
    follow(guide, 'From version 1', project)


def pay(file, invoice, project):
    return shell(f'counterfoil run --config {file} -- sh pay.sh {invoice} 4900', project)


def test_the_commands_print_what_is_shown(guide, sandbox, project):
    # Shows that the steps work on this release's own store, and that the converted file pays an invoice once.
    (project / 'upgraded.yaml').write_text(CONVERTED.replace('HOST', f'127.0.0.1:{sandbox.port}'))
    assert follow(guide, 'From version 1', project) == 1
    shell(in_terminal('counterfoil mcp install --yes --config tools.yaml'), project)
    first = pay('counterfoil.yaml', 'INV-1', project)
    assert follow(guide, 'Steps', project) == 3
    assert (pay('counterfoil.yaml', 'INV-1', project), sandbox.kinds()['payments']) == (first, 1)


@pytest.mark.long
@pytest.mark.parametrize('version', [1, 2])
def test_the_steps_keep_the_writes_of_0_10_0(guide, sandbox, project, release_0_10_0, release_0_11_0, version):
    # Shows that neither invoice is paid again, and that the earlier release then refuses the store.
    link_program(project, release_0_10_0)
    if version == 2:
        convert(guide, project, release_0_11_0, release_0_10_0)
    options = re.search(r'replaces `(.*?)`', guide)[1]
    first = [pay('counterfoil.yaml', 'INV-1', project),
             shell(f'counterfoil run {options} -- sh pay.sh INV-2 4900', project)]
    shell('counterfoil mcp install --yes --config tools.yaml', project)
    steps = section(guide, 'Steps')
    if version == 1:
        steps = steps.replace('--config counterfoil.yaml', '--data counterfoil-data')
    before, after = steps.split('[Install the new program]')
    assert walk(before, in_terminal, project) == 1
    shell('counterfoil stop', project)  # the gateway of the command without a file
    link_program(project, BINARY)
    assert walk(after, in_terminal, project) == 2
    if version == 1:
        convert(guide, project, release_0_11_0, BINARY)
    assert [pay('counterfoil.yaml', 'INV-1', project), pay('agent.yaml', 'INV-2', project)] == first
    assert sandbox.kinds()['payments'] == 2

    command('stop', '--data', project / 'counterfoil-data')
    link_program(project, release_0_10_0)
    shell("! counterfoil run --config counterfoil.yaml~ -- sh pay.sh INV-3 4900", project)
    assert sandbox.kinds()['payments'] == 2


@pytest.mark.long
def test_accepting_a_file_and_ending_a_hold(guide, sandbox, project, release_0_10_0):
    # Shows that each command removes its obstacle, and that nothing is paid before both have run.
    url, options = f'http://127.0.0.1:{sandbox.port}', f'--host 127.0.0.1:{sandbox.port}'
    link_program(project, release_0_10_0)
    ticket = json.dumps({'project': 'apollo', 'title': 'Pump leaks'})
    shell(f"counterfoil run {options} -- curl -sS {url}/v1/tickets --json '{ticket}'", project)
    shell(f"curl -sS -X PUT {url}/faults --json '{{\"fault\": \"reset\"}}'")
    lost = OPERATION.search(shell(f'counterfoil run {options} -- sh pay.sh INV-1 4900', project))[0]
    shell('counterfoil stop', project)
    link_program(project, BINARY)
    retry = 'counterfoil run --config agent.yaml -- sh pay.sh INV-1 4900 2>&1'

    accept = re.compile(r'config accept \w+')
    shell(accept.sub(accept.search(shell(f'! {retry}', project))[0], scripts(guide, 'accept')), project)
    assert ('upgrade-hold' in shell(retry, project), sandbox.kinds()['payments']) == (True, 0)
    shell(OPERATION.sub(lost, scripts(guide, 'hold')), project)
    assert ('"pay_1"' in shell(retry, project), sandbox.kinds()['payments']) == (True, 1)
