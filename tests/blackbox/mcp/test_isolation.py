"""Wrappers that share a data directory are each governed by their own file and environment."""
import json

import pytest

from harness.mcp import operation, outcome
from harness.postgres import with_store
from harness.waiting import eventually

from .approvals import APPROVED, NO_WAIT, approve


def project(host, name, **settings):
    file = host.home / f'{name}.yaml'
    file.write_text(with_store(json.dumps({'version': 2, 'undeclared': 'record', 'data': str(host.data), **settings}),
                               host.data))
    return '--config', file


@pytest.mark.parametrize('order', [1, -1])
def test_each_wrapper_has_its_own_rules(host, order):
    """The approved call is sent although the other file declares no such action."""
    strict = project(host, 'strict', mcp_servers={'mail': {}},
                     actions={'send': {'tool': 'mail/write', **APPROVED}})
    clients = []
    for file in (strict, project(host, 'lax'))[::order]:
        clients.append(host.connect('--name', 'mail', *file))
        clients[-1].request('ping')
    held, free = clients[::order]
    pending = operation(held.call(meta=NO_WAIT, n=1))
    assert pending['state'] == 'awaiting_approval' and not free.call(n=2).get('isError') and host.effects() == 1
    approve(host, pending['id'])
    eventually(lambda: host.effects() == 2)


def test_own_tools_use_each_wrappers_variables(host, upstream, path):
    file = project(host, 'api', upstreams={'default': {'url': '${API_URL}'}},
                   actions={'create': {'route': f'POST {path}'}})
    for prefix in ('/live', '/staging'):
        host.env['API_URL'] = upstream.url + prefix
        assert outcome(host.attach(*file).call('create', {'io.counterfoil/token': prefix})) == 'created'
    assert [len(upstream.seen(prefix + path)) for prefix in ('/live', '/staging')] == [1, 1]


def test_projects_with_one_server_name_share_no_result(host):
    """Business keys belong to the name, so the write of another destination is refused. A file may move."""
    def call(file, database):
        options = project(host, file, mcp_servers={'db': {}},
                          actions={'save': {'tool': 'db/write', 'unique': {'by': ['ref']}}})
        return host.connect('--name', 'db', *options, parent=('env', f'DATABASE_URL=postgres://db/{database}')).call(
            ref='r')

    results = [call('live', 'live'), call('staging', 'staging'), call('moved', 'live')]
    assert ([outcome(result) for result in results], host.effects()) == (['created', 'other-caller', 'replayed'], 1)
