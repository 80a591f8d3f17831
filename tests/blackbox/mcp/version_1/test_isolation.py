"""Projects that give different servers one name."""
import json

import pytest

from harness.mcp import operation, outcome
from harness.postgres import with_store

from .repeats.steps import GUARDED, HELD, lose


def project(host, name, **settings):
    file = host.home / f'{name}.yaml'
    file.write_text(with_store(json.dumps({'data': str(host.data), 'mcp': {}, **settings}), host.data))
    return '--config', file


@pytest.mark.parametrize('scope', ['account', 'global'])
def test_projects_with_one_server_name_have_their_own_keys(host, scope):
    """They keep them when a server's command changes, and when a file moves."""
    def connect(file, database, *server):
        options = project(host, file, mcp_servers={'db': {}}, actions={'save': {
            'tool': 'db/write', 'fields': {'ref': {'type': 'string'}}, 'unique': {'by': ['ref'], 'scope': scope}}})
        return host.connect('--name', 'db', *options, server=server, parent=('env', f'DSN={database}'))

    def calls(client):
        return [client.call(ref='r'), client.call('create_issue', {'io.counterfoil/token': 'k'})]

    clients = [connect(name, name) for name in ('live', 'staging')]
    first = [calls(client) for client in clients]
    assert [outcome(result) for results in first for result in results] == ['created'] * 4
    for client, results in zip([clients[0], connect('moved', 'staging')], first):
        assert [operation(each)['id'] for each in calls(client)] == [operation(each)['id'] for each in results]
    assert operation(connect('staging', 'staging', 'v2').call(ref='r', n=1))['id'] == operation(first[1][0])['id']
    found = json.loads(host.run('op', 'list', '--business-key', 'r', '--json', '--data', host.data).stdout)
    assert (len(found['operations']), host.effects()) == (2, 4)


def in_project(host, file, *variables, server=()):
    return host.connect('--name', 'db', *project(host, file, mcp_servers={'db': {}}), server=server,
                        parent=('env', *variables))


@pytest.mark.slow
def test_guarded_tool_of_another_projects_server_runs_as_it_does_alone(host):
    clients = [in_project(host, name, f'DSN={name}') for name in ('live', 'staging')]
    first = [client.call(GUARDED) for client in clients]
    assert ([outcome(result) for result in first], host.effects()) == (['created'] * 2, 2)
    for client, own in zip(clients, first):
        held = client.call(GUARDED)
        assert (outcome(held), operation(held)['id']) == (HELD, operation(own)['id'])


def test_secrets_in_a_command_or_url_make_no_other_server(host):
    def call(name):
        client = in_project(host, name, f'DATABASE_URL=postgres://ann:{name}-one@db/live', server=['--password', name])
        return outcome(client.call(GUARDED))

    assert [call('old'), call('new')] == ['created', HELD]


def test_another_projects_call_does_not_hide_a_lost_one(host):
    live = in_project(host, 'live', 'DSN=live')
    id = lose(host, live, GUARDED)
    assert outcome(in_project(host, 'staging', 'DSN=staging').call(GUARDED, hold=1)) == 'created'
    live.close()
    held = in_project(host, 'live', 'DSN=live', 'API_TOKEN=renewed').call(GUARDED, hold=1)
    assert (outcome(held), operation(held)['id'], host.effects()) == (HELD, id, 2)
