"""What the gateway does with the writes of a run."""
import re
import subprocess

from harness.gate import command, config
from harness.upstream import Hold, held
from harness.waiting import eventually

HOST = ('--host', 'localhost')
WRITE = ('-H', 'Authorization: Bearer one', '--json', '{"title": "a"}')


def states(shell):
    return [each['state'] for each in shell.ask('op', 'list')['operations']]


def abandon(run, server, url, path='/x'):
    """Sends a write and kills its client while the upstream holds it."""
    hold = Hold()
    server.plan(path, held(hold))
    client = run.curl(*WRITE, url + path, wait=False)
    hold.wait_entered()
    client.kill()
    client.wait()
    return hold


def test_repeat_after_another_write_is_stopped_until_confirmed(shell, api):
    """The agent can confirm it with the command that the error names, in the run's own environment."""
    options = ('--data', shell.home / 'elsewhere', *HOST)
    shell.data = options[1]
    run = shell.open(*options)
    abandon(run, api, api.url).release()
    assert run.curl(*WRITE, api.url + '/other')[0] == 201
    eventually(lambda: api.effects('/x') == 1 and 'running' not in shell.run('op', 'list', *options[:2]).stdout)
    status, body = run.curl(*WRITE, api.url + '/x')
    assert status == 409 and 'possible-repeat' in body and api.effects('/x') == 1
    subprocess.run(['sh', '-c', re.search('or run `(.*?)`', body)[1]], env=run.env, check=True)
    assert run.curl(*WRITE, api.url + '/x')[0] == 201 and api.effects('/x') == 2
    assert run.end().endswith(': 4 writes, 1 held')


def test_observe_reports_repeats_and_still_honours_keys(shell, api):
    """The retry runs and is counted. Another run at the same time is not affected."""
    run, strict = shell.open('--observe', *HOST), shell.open(*HOST)
    for each, path, effects in ((run, '/x', 2), (strict, '/y', 1)):
        abandon(each, api, api.url, path).release()
        eventually(lambda: 'running' not in states(shell))
        assert each.curl(*WRITE, api.url + path)[0] == 201 and api.effects(path) == effects
    for _ in range(2):
        assert run.curl('-H', 'Idempotency-Key: k', *WRITE, api.url + '/keyed')[0] == 201
    assert api.effects('/keyed') == 1 and run.end().endswith(': 4 writes, 1 replayed, 1 would have been stopped')


def test_host_is_part_of_the_identity(shell, api, plain):
    """An equal request to another host is no retry, also where two hosts lead to one upstream."""
    file = shell.configure(upstreams={'both': {'url': plain.url, 'hosts': ['a.test', 'b.test']}})
    run = shell.open(*file, *HOST, '--host', '127.0.0.1')
    for server, first, second in ((api, api.url, f'https://127.0.0.1:{api.port}'),
                                  (plain, 'https://a.test', 'https://b.test')):
        abandon(run, server, first).release()
        eventually(lambda: 'running' not in states(shell))
        assert run.curl(*WRITE, second + '/x')[0] == 201 and server.effects('/x') == 2
        key = ('-H', f'Idempotency-Key: {server.port}')
        assert run.curl(*key, *WRITE, first + '/keyed')[0] == 201
        assert run.curl(*key, *WRITE, second + '/keyed')[0] == 422 and server.effects('/keyed') == 1


def test_agent_with_an_api_key_is_told_to_ask_the_operator(shell, start_gate, plain):
    """Its role cannot permit a repeat."""
    gate = start_gate(config=config(plain, accounts={'from': 'key'}, actions={'a': {'route': 'POST /x'}}))
    key = gate.key('acme', 'bot')['key']
    run = shell.open('--data', gate.data, '--host', '127.0.0.1', env={'COUNTERFOIL_KEY': key})
    assert run.curl(*WRITE, plain.url + '/x')[0] == 201
    advised = re.search("ask the gateway's operator to run `counterfoil (.*?)`", run.curl(*WRITE, plain.url + '/x')[1])
    assert command(*advised[1].split(), env=run.env).returncode == 1
    assert command(*advised[1].split(), '--data', gate.data).returncode == 0
    assert run.curl(*WRITE, plain.url + '/x')[0] == 201 and plain.effects('/x') == 2


def test_summary_suggests_a_profile(shell, plain):
    """The host's traffic is pointed at a local server, and there is none."""
    ran = shell.under(('--host', 'api.github.com'), ('true',), env={'HTTPS_PROXY': plain.url})
    assert '--profile github can recover' in ran.stderr and not plain.connections
