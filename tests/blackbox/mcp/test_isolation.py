"""Wrappers that share a data directory are each governed by their own file and environment."""
import json

import pytest

from harness.mcp import operation, outcome
from harness.postgres import with_store
from harness.waiting import eventually


def project(host, name, **settings):
    file = host.home / f'{name}.yaml'
    file.write_text(with_store(json.dumps({'data': str(host.data), 'mcp': {}, **settings}), host.data))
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
    eventually(lambda: host.effects() == 2)


def test_own_tools_use_each_wrappers_variables(host, upstream, path):
    file = project(host, 'api', upstreams={'default': {'url': '${API_URL}'}},
                   actions={'create': {'route': f'POST {path}', 'fields': {'title': {'type': 'string'}}}})
    for prefix in ('/live', '/staging'):
        host.env['API_URL'] = upstream.url + prefix
        assert outcome(host.attach(*file).call('create', title='a')) == 'created'
    assert [len(upstream.seen(prefix + path)) for prefix in ('/live', '/staging')] == [1, 1]
