"""Servers of one name in several directories or environments."""
import json

import pytest

from harness.gate import BINARY
from harness.mcp import operation, outcome, text
from harness.waiting import eventually

from .steps import BOTH, GUARDED, HELD, NO_WAIT, REPEATABLE, confirm, lose, start, wait_end

REF = {'ref': {'type': 'string', 'required': True}}
elsewhere = pytest.mark.parametrize('parent', [('env', '-C', '/'), ('env', 'DSN=other')], ids=['directory', 'variable'])


def project(host, name, **rules):
    """A client in the directory `name`, of a server whose tool `write` has these rules."""
    (host.home / name).mkdir(exist_ok=True)
    options = host.configure(mcp_servers={'s': {}}, actions={'save': {'tool': 's/write', 'fields': REF, **rules}})
    client = host.connect('--name', 's', *options, parent=('env', '-C', name))
    client.request('initialize', protocolVersion='2025-11-25')
    client.send(method='notifications/initialized')
    client.request('ping')
    return client


def approve(host, id):
    fingerprint = json.loads(host.run('op', 'show', id, '--json').stdout)['fingerprint']
    approved = host.run('approve', id, '--yes', '--fingerprint', fingerprint)
    assert approved.returncode == 0, approved.stderr


def touched(host):
    return sorted(str(path.relative_to(host.home)) for path in host.home.glob('*/*.touched'))


@elsewhere
def test_repeatable_tool_runs_and_guarded_tool_is_held(host, client, parent):
    other = host.connect(parent=parent)
    first = [client.call(tool) for tool in BOTH]
    ran, held = [other.call(tool) for tool in BOTH]
    assert (outcome(ran), outcome(held), host.effects()) == ('created', HELD, 3)
    assert 'another directory or environment' in text(held) and text(first[1]) not in text(held)
    assert outcome(confirm(other, held)) == 'created'
    assert (outcome(confirm(client, client.call(GUARDED))), host.effects()) == ('created', 5)


@elsewhere
@pytest.mark.parametrize('tool, expected, effects', [(REPEATABLE, 'created', 2), (GUARDED, HELD, 1)])
def test_lost_result_is_replayed_only_where_it_ran(host, client, parent, tool, expected, effects):
    id = lose(host, client, tool)
    assert outcome(host.connect(parent=parent).call(tool, hold=1)) == expected
    replay = client.call(tool, hold=1)
    assert (outcome(replay), operation(replay)['id'], host.effects()) == ('replayed', id, effects)


@pytest.mark.parametrize('tool, expected', [(REPEATABLE, 'running'), (GUARDED, HELD)])
def test_running_call_is_not_awaited_from_elsewhere(host, client, tool, expected):
    id = start(host, client, tool)
    other = host.connect(parent=('env', 'DSN=other'))
    result = other.call(tool, meta=NO_WAIT, hold=1)
    assert outcome(result) == expected
    host.release()
    if expected == HELD:
        result = confirm(other, result)
    assert operation(result)['id'] != id and eventually(lambda: host.effects() == 2)


@pytest.mark.slow
@elsewhere
def test_repeatable_tool_is_held_if_the_connection_that_lost_it_is_gone(host, client, parent):
    id = start(host, client, REPEATABLE)
    client.shut_down()
    host.release()
    wait_end(host, id)
    other = host.connect(parent=parent)
    results = [other.call(REPEATABLE, hold=1) for _ in range(2)]
    assert ([outcome(result) for result in results], host.effects()) == ([HELD] * 2, 1)
    assert outcome(confirm(other, results[0])) == 'created'


def test_terminal_and_session_variables_do_not_count(host, client):
    lose(host, client, GUARDED)
    variables = ['TERM=dumb', 'SHLVL=9', 'TMUX_PANE=%3', 'SSH_AUTH_SOCK=/tmp/a', 'TERM_SESSION_ID=w1', 'OLDPWD=/']
    assert outcome(host.connect(parent=('env', *variables)).call(GUARDED, hold=1)) == 'replayed'


@pytest.mark.slow
def test_variables_of_counterfoil_run_do_not_count(host):
    def in_new_run(*variables):
        return host.connect(parent=(BINARY, 'run', '--data', host.data, '--host', 'localhost', '--', 'env', *variables))

    host.connect().request('ping')
    lose(host, in_new_run(), GUARDED)
    assert outcome(in_new_run('HTTPS_PROXY=http://other.test').call(GUARDED, hold=1)) == HELD
    assert outcome(in_new_run().call(GUARDED, hold=1)) == 'replayed' and host.effects() == 1


@pytest.mark.slow
def test_other_command_line_under_the_same_name_is_another_scope(host):
    lose(host, host.connect('--name', 's', server=['first.db']), GUARDED)
    assert outcome(host.connect('--name', 's', server=['second.db']).call(GUARDED, hold=1)) == HELD


def test_explicit_and_business_keys_work_everywhere(host):
    a, b = [project(host, name, unique={'by': ['ref']}) for name in 'ab']
    key = {'io.counterfoil/token': 'k'}
    assert [outcome(client.call(REPEATABLE, key)) for client in (a, b)] == ['created', 'replayed']
    lose(host, a, 'write', ref='r')
    assert [outcome(b.call(ref='r', **more)) for more in ({'hold': 1}, {'n': 2})] == ['replayed', 'reused']
    assert host.effects() == 2


@pytest.mark.parametrize('order', ['ab', 'ba'])
def test_approved_write_runs_where_it_was_asked(host, order):
    clients = {name: project(host, name, approval={'when': 'always'}) for name in order}
    id = operation(clients['a'].call(ref='r', touch='x'))['id']
    approve(host, id)
    wait_end(host, id)
    assert touched(host) == ['a/x.touched']
    assert [outcome(clients[name].call(ref='r', touch='x')) for name in 'ba'] == [HELD, 'replayed']


@pytest.mark.slow
def test_approved_write_waits_for_its_directory_across_a_restart(host):
    id = operation(project(host, 'a', approval={'when': 'always'}).call(ref='r', touch='x'))['id']
    host.stop_gateway()
    project(host, 'b', approval={'when': 'always'})
    approve(host, id)
    eventually(lambda: 'in the directory and environment' in (host.data / 'gate.log').read_text())
    assert host.effects() == 0
    project(host, 'a', approval={'when': 'always'})
    wait_end(host, id)
    assert touched(host) == ['a/x.touched']


@pytest.mark.slow
def test_queued_write_and_lookup_run_where_they_were_asked(host):
    lookup = {'call': 'look', 'with': {'find': '{ref}-', 'touch': 'look{n}'},
              'found': {'at': '/structuredContent/items/0'}, 'absent': {'empty': '/structuredContent/items'}}
    a, b = [project(host, name, fields={**REF, 'n': {'type': 'integer', 'required': True}}, lookup=lookup,
                    unique={'by': ['n']}, lock={'on': ['ref'], 'held': 'queue'}) for name in 'ab']
    b.call(meta=NO_WAIT, ref='r', n=1, hold=1)
    queued = a.call(meta=NO_WAIT, ref='r', n=2, touch='x')
    assert outcome(queued) == 'queued'
    host.release()
    wait_end(host, operation(queued)['id'])
    assert touched(host) == ['a/look2.touched', 'a/x.touched', 'b/look1.touched']


def test_environment_is_not_stored(host):
    host.connect(parent=('env', 'DSN=hunter2')).call(GUARDED)
    host.stop_gateway()
    assert not any(b'hunter2' in file.read_bytes() for file in host.data.rglob('*') if file.is_file())
    assert 'Scope' not in json.dumps(host.received())
