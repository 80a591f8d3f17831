"""`mcp install`, `status` and `mcp uninstall` claim no protection that a version 2 file does not give."""
import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys

import pytest

from harness.gate import command
from harness.mcp import SERVER, Client, Host, operation, outcome, text
from harness.postgres import ON_POSTGRES
from harness.waiting import eventually

from .test_install import OVERRIDES

UNIQUE = {'unique': {'per': 'content'}}
APPROVED = {**UNIQUE, 'approval': {'when': 'always'}}


def declare(host: Host, tools: dict[str, dict[str, object]], **more: object) -> tuple[str, pathlib.Path]:
    actions = {tool.replace('/', '.'): {'tool': tool, **rules} for tool, rules in tools.items()}
    servers = {tool.partition('/')[0]: {} for tool in tools}
    return host.configure(**{'version': 2, 'undeclared': 'record', 'mcp_servers': servers, 'actions': actions, **more})


def write_entries(host: Host, **entries: dict[str, object]) -> pathlib.Path:
    file = host.home / 'mcp.json'
    file.write_text(json.dumps({'mcpServers': entries}))
    return file


def run(host: Host, *arguments: object, cwd: pathlib.Path | None = None,
        status: int = 0) -> subprocess.CompletedProcess[str]:
    ran = command(*arguments, stdin='', cwd=cwd or host.home, env={**dict.fromkeys(OVERRIDES, ''), **host.env})
    assert ran.returncode == status, ran.stderr
    return ran


def paste(host: Host, printed: str, start: str, *more: str) -> str:
    """Runs a printed command where both defaults would select another gateway."""
    elsewhere = host.home / 'elsewhere'
    (elsewhere / 'counterfoil-data').mkdir(parents=True, exist_ok=True)
    [line] = {line.strip() for line in re.findall(f'counterfoil {start} .*', printed)}
    return run(host, *shlex.split(line)[1:], *more, cwd=elsewhere).stdout


def test_install_counts_only_servers_with_a_rule(host: Host) -> None:
    """It also names the declared server that has no entry, and the entry that its wrapper would reject."""
    config = declare(host, {'mail/send': UNIQUE, 'github/create': UNIQUE})
    by_hand = {'command': 'counterfoil', 'args': ['mcp', f'--config={config[1]}', '--name', 'own', '--wrap', '--', 'x']}
    hidden = {'command': 'sh', 'args': ['-c', 'counterfoil mcp --wrap -- x']}
    file = write_entries(host, mail={'command': 'x'}, specs={'command': 'x'}, githb={'command': 'x'}, own=by_hand,
                         hidden=hidden)
    said = run(host, 'mcp', 'install', *config, file).stdout
    assert '1 of 5 servers protected.\n  4 wrapped without a rule' in said
    assert re.findall(r'(\w+): .*\n +Not protected: (\w+ \w+)', said) == [
        ('specs', 'no action'), ('githb', 'it will'), ('own', 'no action'), ('hidden', 'its wrapper')]
    assert re.findall(r'declares the server (\w+), but no entry', said) == ['github']

    again = run(host, 'mcp', 'install', file).stdout  # each entry keeps its file
    assert '1 of 5 servers protected' in again and 'version 1' not in again
    assert '2 of 5 servers protected' in run(host, 'mcp', 'install', '--server', 'specs', '--profile', 'github',
                                             file).stdout
    declare(host, {'mail/send': UNIQUE}, undeclared='deny')
    assert '4 of 5 servers protected' in run(host, 'mcp', 'install', file).stdout
    config[1].unlink()
    assert '0 of 5 servers protected' in run(host, 'mcp', 'install', file).stdout


def test_install_judges_each_entry_by_its_own_file(host: Host) -> None:
    """Neighbouring entries share a file, change it, and name one that does not load."""
    for name in 'mail', 'crm':
        (host.home / f'{name}.yaml').write_text(json.dumps({
            'version': 2, 'mcp_servers': {name: {}}, 'actions': {'send': {'tool': f'{name}/send', **UNIQUE}}}))
    (host.home / 'broken.yaml').write_text('version: [')
    entries = {entry: {'command': 'counterfoil', 'args': ['mcp', '--config', str(host.home / f'{file}.yaml'),
                                                          '--name', server, '--wrap', '--', 'x']}
               for entry, server, file in [('a', 'mail', 'mail'), ('b', 'crm', 'mail'), ('c', 'crm', 'crm'),
                                           ('d', 'crm', 'broken'), ('e', 'mail', 'mail')]}
    said = run(host, 'mcp', 'install', write_entries(host, **entries)).stdout
    assert re.findall(r'(\w+): .*\n +Not protected', said) == ['b', 'd']
    assert '3 of 5 servers protected' in said


def test_install_warns_before_it_replaces_a_file(host: Host) -> None:
    """The warning comes before the question, so the user can still decline."""
    config, other = declare(host, {'mail/send': UNIQUE}), host.home / 'other.yaml'
    other.write_text('version: 2\n')
    file = write_entries(host, mail={'command': 'x'}).rename(host.home / '.mcp.json')
    for _ in range(2):
        assert 'warning' not in run(host, 'mcp', 'install', *config, '--yes').stderr
    said = run(host, 'mcp', 'install', '--config', other, status=1).stderr
    assert re.search(f'warning: mail uses {config[1]}, and this replaces it with {other}.*\n(?s:.*)Change 1', said)
    assert str(config[1]) in file.read_text()


def test_status_before_the_first_start_names_the_host(host: Host) -> None:
    """A user who has only installed the wrappers must not be sent to `serve` alone."""
    declare(host, {'mail/write': UNIQUE})
    ran = host.run('status')
    assert ran.returncode == 1 and 'no gateway is running' in ran.stderr and 'your MCP host' in ran.stderr


def test_status_before_the_first_start_names_the_files_directory(host: Host) -> None:
    """The file that `mcp init` wrote uses neither default directory, so the error names its own."""
    data = host.home / 'projects' / 'notes'
    (host.home / 'counterfoil.yaml').write_text(f'version: 2\ndata: {data}\n')
    said = run(host, 'status', status=1).stderr
    assert f'no gateway is running on {data}, the data directory of ./counterfoil.yaml; start your MCP host' in said
    assert 'counterfoil-data' not in said and not data.exists()


def test_status_names_a_misspelt_tool_and_an_unloaded_edit(host: Host) -> None:
    """A host lists the tools when it starts. `look` is on the second page."""
    config = declare(host, {'mail/searchMail': APPROVED, 'mail/Write': UNIQUE, 'mail/look': UNIQUE})
    client = host.connect(*config, '--name', 'mail')

    def status() -> dict[str, object]:
        return json.loads(run(host, 'status', '--json').stdout)

    client.request('tools/list')
    assert 'unmatched_actions' not in status() and status()['unchecked_servers'][0]['server'] == 'mail'
    client.request('tools/list', cursor='1')
    assert 'unchecked_servers' not in status()
    assert status()['unmatched_actions'] == [{'action': 'mail.searchMail', 'server': 'mail', 'tool': 'searchMail',
                                              'nearest': 'search_mail', 'file': str(config[1])}]
    said = run(host, 'status').stdout
    assert 'mail has no tool searchMail; the nearest is search_mail' in said and 'edited' not in said

    declare(host, {'mail/search_mail': APPROVED, 'mail/wipe': UNIQUE})
    assert status()['edited_files'] == [{'file': str(config[1]), 'loaded_by': 'next_command'}]
    assert f'{config[1]} was edited, and the edit is not in force. Restart' in run(host, 'status').stdout
    host.connect(*config, '--name', 'mail').request('ping')
    assert 'edited_files' not in status() and [each['tool'] for each in status()['unmatched_actions']] == ['wipe']

    declare(host, {'mail/write': UNIQUE})
    os.kill(host.gateway_pid(), signal.SIGHUP)
    eventually(lambda: not {'edited_files', 'unmatched_actions'} & status().keys())
    for each in host.clients:
        each.close()
    declare(host, {'mail/write': APPROVED})  # nothing uses the old rules any more
    eventually(lambda: 'edited_files' not in status())


@pytest.fixture
def waiting(host: Host) -> tuple[Client, dict[str, object]]:
    """An installed server whose call awaits approval, with a data directory that a shell must quote."""
    host.data = host.home / "it's data"
    config = declare(host, {'mail/write': APPROVED}, data=host.data.name)
    file = write_entries(host, mail={'command': sys.executable, 'args': ['-IS', str(SERVER), str(host.home)]},
                         crm={'command': 'npx', 'args': ['-y', 'mcp-remote@0.15.1', 'http://127.0.0.1:9/mcp']})
    run(host, 'mcp', 'install', *config, file)
    client = host.attach(*json.loads(file.read_text())['mcpServers']['mail']['args'][1:])
    result = client.call(meta={'io.counterfoil/wait': 0})
    assert outcome(result) == 'awaiting_approval'
    return client, result


def approve(host: Host, printed: str, id: str) -> None:
    fingerprint = json.loads(run(host, 'op', 'show', id, '--json').stdout)['fingerprint']
    paste(host, printed, 'approve', '--yes', '--fingerprint', fingerprint)


def test_printed_commands_work_from_any_directory(host: Host, waiting: tuple[Client, dict[str, object]]) -> None:
    """However the command that prints one has found its gateway."""
    client, result = waiting
    id = operation(result)['id']
    outputs = [text(result), *(run(host, 'op', 'show', id, *options).stdout for options in (
        (), ('--config', 'counterfoil.yaml'), ('--data', host.data.name)))]
    assert {tuple(shlex.split(line)) for said in outputs for line in re.findall('counterfoil approve .*', said)} == {
        ('counterfoil', 'approve', id, '--data', str(host.data))}
    assert all('counterfoil approve' in said for said in outputs)
    approve(host, outputs[1], id)
    assert not client.call().get('isError') and host.effects() == 1


def test_uninstall_says_what_remains(host: Host, waiting: tuple[Client, dict[str, object]]) -> None:
    """The call is approved after its host has quit. The printed command keeps the next wrapper from sending it."""
    client, result = waiting
    id, file = operation(result)['id'], host.home / 'mcp.json'
    assert 'A call of write awaits approval' in run(host, 'mcp', 'uninstall', '--dry-run', file).stdout
    client.close()
    approve(host, text(result), id)
    host.stop_gateway()

    said = run(host, 'mcp', 'uninstall', file).stdout
    assert '  crm: unwrapped\n    It still runs mcp-remote' in said and said.count('mcp-remote') == 1
    assert said.count(f'The records remain in {host.data}\n') == 1 and 'A call of write is approved' in said
    paste(host, said, 'op cancel')
    assert json.loads(run(host, 'op', 'show', id, '--json').stdout)['state'] == 'cancelled' and host.effects() == 0

    host.stop_gateway()
    run(host, 'mcp', 'install', '--config', 'counterfoil.yaml', file)
    said = run(host, 'mcp', 'uninstall', file).stdout
    assert 'The records remain' in said and 'A call' not in said
    assert ON_POSTGRES or not (host.data / 'gate.json').exists()  # only SQLite can be read without a gateway


def test_uninstall_names_the_entry_that_it_did_not_check(host: Host) -> None:
    """It lists the pending calls of 16 data directories."""
    entries = {}
    for number in range(17):
        (data := host.home / f'data-{number}').mkdir()
        (config := data.with_suffix('.yaml')).write_text(json.dumps({'version': 2, 'data': str(data), 'mcp_servers': {
            f'server-{number}': {}}}))
        file = write_entries(host, **{f'server-{number}': {'command': 'true'}})
        run(host, 'mcp', 'install', '--config', config, file)
        entries |= json.loads(file.read_text())['mcpServers']
    said = run(host, 'mcp', 'uninstall', '--dry-run', write_entries(host, **entries)).stdout
    assert said.count('The records remain') == 16
    assert '  server-16: will be unwrapped\n    Its pending calls were not checked' in said


@pytest.mark.parametrize('rules, is_listed', [({}, False), ({'dispatch': 'outbox'}, True)], ids=['direct', 'outbox'])
def test_uninstall_lists_an_unknown_call_only_if_it_will_be_sent(host: Host, rules: dict, is_listed: bool) -> None:
    probe = {'command': ['/bin/false']}
    config = declare(host, {'mail/write': {'unique': {'by': ['ref']}, 'probe': probe, **rules}})
    file = write_entries(host, mail={'command': sys.executable, 'args': ['-IS', str(SERVER), str(host.home)]})
    run(host, 'mcp', 'install', *config, file)
    client = host.attach(*json.loads(file.read_text())['mcpServers']['mail']['args'][1:])
    client.call(meta={'io.counterfoil/wait': 0}, ref='a', reply={'result': {'isError': True, 'content': []}})
    eventually(lambda: json.loads(run(host, 'op', 'list', '--json').stdout)['operations'][0]['state'] == 'unknown')
    assert ('A call of write is unknown' in run(host, 'mcp', 'uninstall', file).stdout) == is_listed


def test_install_with_a_missing_file_advises_init(host: Host) -> None:
    file = write_entries(host, mail={'command': 'x'})
    missing = run(host, 'mcp', 'install', '--config', 'my rules.yaml', file, status=2).stderr
    assert "counterfoil mcp init --output 'my rules.yaml'" in missing and '--wrap' not in file.read_text()
