"""The README, the tutorial and the guides for agents, followed with only the program."""
import contextlib
import json
import os
import re
import shlex
import subprocess

import pytest

from harness.gate import BINARY, ROOT, command
from harness.ports import reserve
from harness.screen import on_screen
from harness.walk import blocks, section, shell, walk

README = ROOT / 'README.md'
GUIDES = ROOT / 'docs' / 'guide'
TUTORIAL = GUIDES / 'tutorial.md'
# These would lead to the developer's own gateway, proxy or MCP hosts.
PERSONAL = ('COUNTERFOIL_DATA', 'COUNTERFOIL_KEY', 'HTTP_PROXY', 'http_proxy', 'ALL_PROXY', 'all_proxy',
            'XDG_CONFIG_HOME', 'CLAUDE_CONFIG_DIR', 'CLINE_DIR', 'CLINE_DATA_DIR',
            'CLINE_MCP_SETTINGS_PATH', 'OPENCODE_CONFIG', 'OPENCODE_CONFIG_DIR',
            'COPILOT_HOME', 'GEMINI_CLI_HOME', 'CODEX_HOME')


@pytest.fixture
def project(tmp_path, monkeypatch):
    """A working directory with the program, inside an empty home directory."""
    folder = tmp_path / 'project'
    folder.mkdir()
    (folder / 'counterfoil').symlink_to(BINARY.resolve())
    monkeypatch.setenv('HOME', str(tmp_path))
    for name in PERSONAL:
        monkeypatch.delenv(name, raising=False)
    yield folder
    for token in tmp_path.rglob('admin-token'):
        command('stop', '--data', token.parent)


def read(page, sandbox):
    return page.read_text().replace(':9000', f':{sandbox.port}')


def first_script(page):
    return re.search(r'^```sh\n(.*?)^```', page, re.M | re.S)[1]


def in_terminal(script):
    return 'set -e; exec 2>&1\n' + script


@contextlib.contextmanager
def serving(arguments, project, listen):
    """Runs a page's `serve` command on free ports."""
    with subprocess.Popen([project / 'counterfoil', *shlex.split(arguments), '--listen', listen,
                           '--admin', '127.0.0.1:0'], cwd=project, stdout=subprocess.PIPE, text=True) as gateway:
        try:
            assert listen in gateway.stdout.readline()
            yield
        finally:
            gateway.terminate()
    assert gateway.returncode == 0


@pytest.mark.parametrize('drills', [False, pytest.param(True, marks=pytest.mark.slow)])
def test_the_tutorial_pays_once(sandbox, project, drills):
    # Shows that the file of `init` passes a strict drill, and serves a central gateway unchanged.
    page = read(TUTORIAL, sandbox)

    def follow(heading):
        assert walk(section(page, heading), in_terminal, project, timeout=180) == 1
        return sorted(payment['invoice_id'] for payment in sandbox.list('/v1/payments'))

    assert follow('1. See a duplicate stopped') == []
    assert follow('2. Declare your writes') == ['INV-1', 'INV-2']
    file = (project / 'counterfoil.yaml').read_text()
    if drills:
        assert follow('3. Drill your agent') == ['INV-1', 'INV-2']
    fleet = read(GUIDES / 'fleet.md', sandbox).replace(':8082', f':{reserve()}').replace('pay_1', 'pay_…')
    with serving(first_script(fleet).removeprefix('counterfoil '), project, f'127.0.0.1:{reserve()}'):
        assert walk(section(fleet, 'Start an agent'), str, project) == 2
    assert sorted(payment['invoice_id'] for payment in sandbox.list('/v1/payments')) == ['INV-1', 'INV-2', 'INV-49']
    assert (project / 'counterfoil.yaml').read_text() == file


def first_commands(page, heading):
    return section(page, 'First commands').split(f'### {heading}\n')[1].split('\n### ')[0]


def assert_protects_an_agent(readme, sandbox, project):
    steps = first_commands(readme, 'Protect your agent')
    init, run = first_script(steps).strip().splitlines()
    (project / 'agent').write_text(f"""#!/bin/sh
        curl -s {sandbox.url}/v1/tickets --json '{{"project": "apollo", "title": "Pump '$WORDING'"}}'""")
    (project / 'agent').chmod(0o755)
    shown = on_screen(['sh', '-c', init.replace('api.example.com', sandbox.url.removeprefix('http://'))], cwd=project,
                      env={**os.environ, 'PATH': f'{project}:{os.environ["PATH"]}'},
                      answers=[('(y/n)', 'y'), ('[p]', ''), ('[y/N]', 'y'), ('none)', '')])
    assert shown.status == 0, str(shown)
    shell(f'WORDING=leaks {run}', project)
    told = json.loads(shell(f'WORDING=drips {run}', project))['message']
    assert told.split() == re.search(r'^```text\n(.*?)^```', steps, re.M | re.S)[1].split()
    assert sandbox.kinds()['tickets'] == 2  # one is from `init`


def test_the_readme_protects_an_agent(sandbox, project):
    # Shows that after the README's two commands, a restarted task that rewords its ticket is shown the first one.
    assert_protects_an_agent(README.read_text(), sandbox, project)


def test_the_readme_says_what_each_retry_gets(sandbox, project):
    # Shows that the rows of the README's table hold for the file above it.
    [(_, file)] = blocks(read(README, sandbox), 'config')
    (project / 'counterfoil.yaml').write_text(file)

    def pay(invoice, amount=4900, token='first', seconds=20):
        body = json.dumps({'invoice_id': invoice, 'amount': amount, 'currency': 'EUR'})
        return shell(f"counterfoil run --config counterfoil.yaml -- curl -so /dev/null -w '%{{http_code}}' "
                     f"--max-time {seconds} -H 'Authorization: Bearer {token}' --json '{body}' "
                     f"{sandbox.url}/v1/payments || true", project).strip()

    assert [pay('A'), pay('A'), pay('A', amount=9900), pay('A', token='second')] == ['201', '201', '422', '403']
    sandbox.fault('delay=3000')
    pay('B', seconds=1)
    assert pay('B') == '201'
    sandbox.fault('status=402')
    assert [pay('C'), pay('C')] == ['402', '201']
    sandbox.fault('status=500;work')
    assert [pay('D'), pay('D')] == ['500', '503']
    assert sorted(payment['invoice_id'] for payment in sandbox.list('/v1/payments')) == ['A', 'B', 'C', 'D']


def test_the_readme_protects_an_api(sandbox, project):
    # Shows that the starter file turns two requests into one ticket.
    listen = f'127.0.0.1:{reserve()}'
    steps = first_commands(README.read_text(), 'Protect your API').replace('127.0.0.1:8080', listen)
    configure, serve = first_script(steps).split('\ncounterfoil ')
    shell(configure, project)
    with serving(f'{serve} --upstream {sandbox.url}', project, listen):
        assert (walk(steps, in_terminal, project), sandbox.kinds()['tickets']) == (1, 1)


def test_the_readme_installs_as_the_guide_does():
    commands = first_script(section(README.read_text(), 'First commands'))
    assert first_script((GUIDES / 'installation.md').read_text()).startswith(commands)


def test_protect_an_agent(sandbox, project):
    # Shows that after the guide's rules, a restart with another wording and token repeats neither write.
    page = (GUIDES / 'agents.md').read_text().replace('api.test.example', f'127.0.0.1:{sandbox.port}')
    (project / 'agent').write_text(f"""#!/bin/sh
post() {{ curl -so /dev/null -w '%{{http_code}} ' -H "Authorization: Bearer t$$" {sandbox.url}/v1/$1 --json "$2"; }}
post tickets '{{"project": "apollo", "title": "Case '$$'"}}'
post payments '{{"invoice_id": "'$INVOICE'", "amount": 4900, "currency": "EUR", "memo": "For '$$'"}}'
""")
    (project / 'agent').chmod(0o755)
    shell('INVOICE=INV-1 ' + first_script(section(page, 'Without questions')), project)
    run = 'INVOICE=INV-2 ' + first_script(section(page, '2. Run it'))
    assert [shell(run, project).split() for _ in range(2)] == [['201', '201'], ['422', '201']]
    assert (sandbox.kinds()['tickets'], sandbox.kinds()['payments']) == (2, 2)  # one of each is from `init`


@pytest.mark.every_case
@pytest.mark.parametrize('heading, rule, statuses, tickets', [
    ('### Started from the top', 'confirm', ['201', '422', '422'], 1),
    ('### Resumed from a checkpoint', 'confirm', ['201', '201'], 2),
    ('## A script', 'per task', ['201', '201'], 1)], ids=['from the top', 'resumed', 'script'])
def test_the_recipe_for_each_kind_of_agent(sandbox, project, heading, rule, statuses, tickets):
    # Shows what a restart gets. A model's title is new at each start, and the agent always fails after its write.
    page = (GUIDES / 'choose-a-key.md').read_text()
    title = 'Pump $$' if rule == 'confirm' else 'Pump'
    (project / 'agent').write_text(f"""#!/bin/sh
        curl -so /dev/null -w '%{{http_code}} ' {sandbox.url}/v1/tickets \\
            --json '{{"project": "apollo", "title": "'"{title}"'"}}'
        test -z "$JOB"
        """)
    (project / 'agent').chmod(0o755)
    assert re.search(rf'`POST /v1/\w+ {rule}`', page)
    shell(f"JOB= counterfoil init --host 127.0.0.1:{sandbox.port} --protect 'POST /v1/tickets {rule}' -- ./agent",
          project)
    script = first_script(page.split(f'\n{heading}\n')[1])
    starts = script if script.startswith('for ') else script * 2
    assert shell(f'export JOB=job-1\n{starts}true', project).split() == statuses
    assert sandbox.kinds()['tickets'] == 1 + tickets  # one is from `init`


def test_max_wait_limits_a_retry_but_not_a_send(sandbox, project):
    # Shows what "Timeouts" in the guide for agents says.
    def pay(invoice, seconds):
        body = json.dumps({'invoice_id': invoice, 'amount': 4900, 'currency': 'EUR'})
        return f"curl -so /dev/null -w '%{{http_code}}' --max-time {seconds} {sandbox.url}/v1/payments --json '{body}'"

    shell(f"counterfoil init --host 127.0.0.1:{sandbox.port} --max-wait 200ms "
          f"--protect 'POST /v1/payments by invoice_id' -- {pay('A', 20)}", project)
    sandbox.fault('delay=1500')
    assert shell(f"counterfoil run -- {pay('B', 20)}", project).strip() == '201'
    sandbox.fault('delay=8000')
    (project / 'agent').write_text(f"{pay('C', 2)}; {pay('C', 20)}")
    assert shell('counterfoil run -- sh agent', project).strip() == '000503'
