"""An imported OpenAPI document leaves PUT, DELETE and reads as harmless as they are without it."""
import json

import pytest

from harness.gate import config
from harness.postgres import with_store
from harness.upstream import drop
from harness.waiting import eventually

from . import test_named as named

start = named.start
PATHS = {
    '/accounts/{id}': {'put': {}, 'delete': {}, 'post': {}},
    '/accounts/{id}.json': {'put': {}},
    '/accounts/search': {'post': {}},
    '/asset/getUserAsset': {'post': {}},
    '/keepalive': {'put': {}},
    '/graphql': {'post': {}},
    '/saved/search': {'post': {'responses': {'201': {}}}},
    '/run/{query}': {'post': {}},
}


@pytest.fixture
def imported(shell, plain):
    def write(undeclared='protect'):
        document = {'openapi': '3.0.3', 'servers': [{'url': plain.url}], 'paths': PATHS}
        (shell.home / 'api.json').write_text(json.dumps(document))
        text = shell.run('config', 'import-openapi', 'api.json').stdout
        (shell.home / 'api.yaml').write_text(
            with_store(f'{text}undeclared: {undeclared}\ndata: {shell.data}\n', shell.data))
        return '--config', 'api.yaml'
    return write


@pytest.mark.parametrize('undeclared', ['protect', 'record', 'deny'])
def test_only_other_writes_are_guarded(start, imported, plain, undeclared):
    agent = start(*imported(undeclared))
    for route in ('PUT /accounts/1', 'PUT /accounts/1.json', 'PUT /keepalive', 'DELETE /accounts/1',
                  'POST /accounts/search', 'POST /asset/getUserAsset', 'POST /graphql'):
        method, path = route.split()
        before = plain.effects()
        for field in 'abaa':
            agent.result(path, {'query': '{ %s }' % field}, method)
        assert plain.effects() == before + 4, route
    for path in ('/accounts/1', '/saved/search', '/run/1'):
        assert [agent.result(path, {}) for _ in range(2)][1] == 'possible-repeat', path


@pytest.mark.parametrize('options, effects', [((), 2), (('--only', 'PUT /accounts/*'), 1),
                                              (('--only', 'PUT /accounts/* by n'), 1),
                                              (('--guard', 'PUT /accounts/*'), 1), (('--once', 'PUT /accounts/*'), 1)])
def test_lost_put_is_sent_again_unless_it_is_named(start, imported, plain, options, effects):
    agent = start(*imported(), *options)
    plain.plan('/accounts/1', drop())
    for _ in range(2):
        agent.run.curl('-X', 'PUT', '--json', '{"n": 1}', plain.url + '/accounts/1')
    assert plain.effects() == effects


@pytest.mark.parametrize('undeclared', ['protect', 'record'])
def test_read_is_not_reported_as_a_write(start, imported, undeclared):
    agent = start(*imported(undeclared))
    for path in ('/accounts/search', '/accounts/search', '/graphql', '/accounts/1'):
        agent.result(path, {'query': '{ a }'})
    assert ' 1 write' in agent.run.end() and not agent.run.report


@pytest.mark.parametrize('setting, results, summary', [
    ('natural', ['obj_1', 'obj_2', 'request-malformed'], ' 2 writes'),
    ('assume_natural', ['obj_1', 'obj_2', 'obj_3'], ' 1 write')])
def test_only_an_assumed_action_has_the_imports_exceptions(start, shell, plain, setting, results, summary):
    routes = {'search': 'POST /search', 'me': 'PUT /users/me', 'user': 'PUT /users/{name}'}
    agent = start(*shell.configure(undeclared='record', upstreams={'default': {'url': plain.url}}, actions={
        name: {'route': route, 'lenient': True, setting: True} for name, route in routes.items()}))
    assert [agent.result('/search', {'n': n}) for n in (1, 2)] + [agent.result('/users/Me', {}, 'PUT')] == results
    assert summary in agent.run.end()


def test_serve_resends_an_assumed_natural_write_after_a_lost_response(start_gate, plain):
    """Only a run's --guard or --once overrides the assumption."""
    gate = start_gate(config=config(plain, actions={'set': {'route': 'PUT /state', 'assume_natural': True}}))
    plain.plan('/state', drop())
    gate.request('PUT', '/state', token='k', json={})
    eventually(lambda: gate.request('PUT', '/state', token='k', json={}).status == 201)
    assert len(plain.seen()) == 2
