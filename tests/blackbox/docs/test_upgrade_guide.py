"""docs/guide/upgrade.md against the program.

The guide's `sh example` block writes its files. Its `sh earlier` blocks show what an earlier release did.
The blocks `sh accept`, `sh hold` and `sh debian` apply only to some readers, and have their own tests.
"""
import json
import re
import shutil
import subprocess
import sys

import pytest
import yaml

from harness.gate import BINARY, ROOT, command
from harness.mcp import SERVER
from harness.walk import OPERATION, section, shell, walk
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


@pytest.mark.long
def test_accepting_a_file_and_ending_a_hold(guide, sandbox, project, release_0_10_0):
    # Shows that each command removes its obstacle, and that nothing is paid before both have run.
    url, options = f'http://127.0.0.1:{sandbox.port}', f'--host 127.0.0.1:{sandbox.port}'
    link_program(project, release_0_10_0)
    ticket = json.dumps({'project': 'apollo', 'title': 'Pump leaks'})
    shell(f"counterfoil run {options} -- curl -sS {url}/v1/tickets --json '{ticket}'", project)
    shell(f"curl -sS -X PUT {url}/faults --json '{{\"fault\": \"reset\"}}'")
    lost = OPERATION.search(shell(f'counterfoil run {options} -- sh pay.sh INV-1 4900', project))[0]
    link_program(project, BINARY)
    shell(re.search(r'^cat > agent.yaml.*?^END$', guide, re.M | re.S)[0], project)
    pay = 'counterfoil run --config agent.yaml -- sh pay.sh INV-1 4900 2>&1'

    accept = re.compile(r'config accept \w+')
    shell(accept.sub(accept.search(shell(f'! {pay}', project))[0], scripts(guide, 'accept')), project)
    assert ('upgrade-hold' in shell(pay, project), sandbox.kinds()['payments']) == (True, 0)
    shell(OPERATION.sub(lost, scripts(guide, 'hold')), project)
    assert ('"pay_1"' in shell(pay, project), sandbox.kinds()['payments']) == (True, 1)


@pytest.mark.skipif(not shutil.which('dpkg-deb'), reason='needs dpkg-deb')
def test_the_debian_steps_let_the_package_upgrade(guide, project):
    # Shows that the package's check accepts the converted file. The package has only a link to the program.
    package, root = project / 'package', project / 'root'
    for folder in package / 'DEBIAN', package / 'usr/bin', root / 'etc/counterfoil':
        folder.mkdir(parents=True)
    (package / 'usr/bin/counterfoil').symlink_to(BINARY.resolve())
    (package / 'DEBIAN/control').write_text('Package: counterfoil\nVersion: 1\nArchitecture: all\n')
    shell('dpkg-deb --nocheck --build package counterfoil_1_all.deb', project)
    file = shutil.copy(project / 'counterfoil.yaml', root / 'etc/counterfoil/gate.yaml')

    def may_upgrade():
        return subprocess.run(['sh', ROOT / 'packaging/debian/preinst', 'upgrade'], capture_output=True,
                              env={'DPKG_ROOT': str(root), 'PATH': '/usr/bin:/bin'}).returncode == 0

    assert not may_upgrade()
    steps = scripts(section(guide, 'The Debian package'), 'debian')
    shell(steps.replace('sudo ', '').replace('/etc/', f'{root}/etc/'), project)
    assert may_upgrade() and 'payments' in yaml.safe_load(file.read_text())['actions']
