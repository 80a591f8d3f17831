"""Wrappers that share a data directory are each governed by their own file and environment."""
import json

import pytest

from harness.mcp import operation, outcome, until
from harness.postgres import with_store


def project(host, name, **settings):
    file = host.home / f'{name}.yaml'
    file.write_text(with_store(json.dumps({'data': str(host.data), 'mcp': {'wait': '1s'}, **settings}), host.data))
    return '--config', file


@pytest.mark.parametrize('order', [1, -1])
def test_each_wrapper_has_its_own_rules(host, order):
    """The approved call is sent although the other file declares no such action."""
    strict = project(host, 'strict', mcp_servers={'mail': {}},
                     actions={'send': {'tool': 'mail/write', 'fields': {'n': {'type': 'integer'}},
                                       'approval': {'when': 'always'}}})
    clients = []
    for file in (strict, project(host, 'lax'))[::order]:
        clients.append(host.connect('--name', 'mail', *file))
        clients[-1].request('ping')
    held, free = clients[::order]
    pending = operation(held.call(n=1))
    assert pending['state'] == 'awaiting_approval' and outcome(free.call(n=2)) == 'created' and host.effects() == 1
    fingerprint = json.loads(host.run('op', 'show', pending['id'], '--json', '--data', host.data).stdout)['fingerprint']
    approved = host.run('approve', pending['id'], '--yes', '--fingerprint', fingerprint, '--data', host.data)
    assert approved.returncode == 0
    until(lambda: host.effects() == 2)


def test_own_tools_use_each_wrappers_variables(host, upstream, path):
    file = project(host, 'api', upstreams={'default': {'url': '${API_URL}'}},
                   actions={'create': {'route': f'POST {path}', 'fields': {'title': {'type': 'string'}}}})
    for prefix in ('/live', '/staging'):
        host.env['API_URL'] = upstream.url + prefix
        assert outcome(host.attach(*file).call('create', title='a')) == 'created'
    assert [len(upstream.seen(prefix + path)) for prefix in ('/live', '/staging')] == [1, 1]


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
    assert outcome(connect('staging', 'staging', 'v2').call(ref='r', n=1)) == 'business-key-taken'
    found = json.loads(host.run('op', 'list', '--business-key', 'r', '--json', '--data', host.data).stdout)
    assert (len(found['operations']), host.effects()) == (2, 4)
