"""docs/guide/drill.md: its commands give its output for the example agent, whose servers see no duplicate."""
import re
import runpy
import shlex
import sys

import pytest

from harness.gate import ROOT

EXAMPLE = ROOT / 'examples' / 'billing-agent'
MOCKS = runpy.run_path(str(EXAMPLE / 'servers.py'))


@pytest.mark.parametrize('cases', [['--case=restart', '--case=no-fault'], pytest.param([], marks=pytest.mark.slow)],
                         ids=['restart', 'all'])
def test_guide(user, cases, capsys):
    """The servers are on free ports, and the agent does not time out by itself."""
    billing = MOCKS['Billing']('')
    servers = {port: MOCKS['Server'](0, billing) for port in ('9100', '9101')}
    page = (ROOT / 'docs/guide/drill.md').read_text().replace('\\\n', '').replace(
        'python3 agent.py', f'{sys.executable} {shlex.quote(str(EXAMPLE / "agent.py"))} --timeout 600 '
                            '--api http://127.0.0.1:9100 --mcp http://127.0.0.1:9101/mcp')
    page = re.sub(r'(?<=:)910[01]', lambda port: str(servers[port[0]].server_port), page)
    init, drill, strict = [shlex.split(line) for line in re.findall(r'^counterfoil (.*agent\.py.*)', page, re.M)]
    [table] = re.findall(r'```text\n(.*?)```', page, re.S)
    try:
        assert user.run(*init).returncode == 0
        ran = user.run('drill', *cases, *drill[1:])
        assert ran.returncode == 0 and (table.splitlines()[-2] if cases else table) in ran.stdout
        assert user.run(*(['config', 'check', user.file] if cases else strict)).returncode == 0
        assert 'DUPLICATE' not in capsys.readouterr().out and len(billing.paid_by) == 3
    finally:
        for server in servers.values():
            server.shutdown()
            server.server_close()
