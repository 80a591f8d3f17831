"""The first steps of docs/version-1, followed with only the program."""
import json
import re
import sys

from harness.gate import ROOT
from harness.mcp import Client, outcome
from harness.ports import reserve
from harness.walk import section, shell, walk

from .. import test_first_steps as current
from ..test_first_steps import TUTORIAL, first_script, in_terminal, read, serving

VERSION_1 = ROOT / 'docs' / 'version-1' / 'README.md'
POSTING_SERVER = ROOT / 'tests' / 'blackbox' / 'run' / 'posting_server.py'
project = current.project


def test_troubleshooting(sandbox, project):
    # Shows that three invoices are paid once each, apart from the one repeat that the reader allows.
    page = section(read(ROOT / 'docs/version-1/without-keys.md', sandbox), 'Troubleshooting')
    shell(first_script(page), project)
    assert (walk(page, in_terminal, project), sandbox.kinds()['payments']) == (9, 4)


def test_a_version_1_file_serves_a_central_gateway(sandbox, project):
    # Shows that two starts of a job make one payment, after the page's edits to the file of `init --only`.
    proxy = f':{reserve()}'
    steps = read(TUTORIAL, sandbox).replace(':8082', proxy)
    init = re.sub("--search '.*?'", '', section(steps, '2. Declare your writes')).replace('--protect', '--only')
    walk(init, in_terminal, project)
    configure, serve = first_script(VERSION_1.read_text()).replace(':8082', proxy).split('\ncounterfoil ')
    shell(configure, project)
    with serving(serve, project, f'127.0.0.1:{reserve()}'):
        assert (walk(section(steps, '4. Deploy'), in_terminal, project), sandbox.kinds()['payments']) == (1, 3)


def test_first_steps_with_version_1(sandbox, project):
    # Shows that `--only` pays once, and that the installed entry stops a retry and a repeat.
    file = project.parent / '.cursor' / 'mcp.json'
    file.parent.mkdir()
    original = json.dumps({'mcpServers': {'tickets': {'command': sys.executable, 'args': [str(POSTING_SERVER)]}}})
    file.write_text(original)
    assert (walk(read(VERSION_1, sandbox), in_terminal, project), sandbox.kinds()['payments']) == (3, 1)

    entry = json.loads(file.read_text())['mcpServers']['tickets']
    host = Client([entry['command'], *entry['args']], cwd=project)
    try:
        url = f'http://127.0.0.1:{sandbox.port}/hooks/tickets'
        sandbox.fault('delay=500')
        first = host.call('create_issue', {'io.counterfoil/wait': 0}, url=url)
        retry, repeat = (host.call('create_issue', url=url) for _ in range(2))
    finally:
        host.close()
    assert [outcome(each) for each in (first, retry, repeat)] == ['running', 'replayed', 'possible-repeat']
    assert sandbox.kinds()['hooks'] == 1

    shell('counterfoil mcp uninstall --yes', project)
    assert file.read_text() == original
