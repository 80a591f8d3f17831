"""Version 1's import makes an action, with its fields, of every write in Gitea's own Swagger document."""
from harness.openapi import run_import
from servers import Gitea


def test_giteas_own_document(start_gateway, tmp_path):
    with Gitea('http://127.0.0.1') as gitea:
        document = gitea.request('GET', '/swagger.v1.json', {}, None)
        writes = sum(method in ('post', 'put', 'patch', 'delete')
                     for item in document.json()['paths'].values() for method in item)
        imported = run_import(tmp_path, document.body.decode())
        assert f'imported {writes} of {writes} write operations as {writes} actions' in imported.stderr
        gateway = start_gateway(imported.stdout.replace('127.0.0.1:9000', f'127.0.0.1:{gitea.port}'))

        def write(method, path, key, body=None):
            return gateway.request(method, f'/api/v1{path}', token=key, account=f'token {gitea.token}', json=body)

        issues = '/repos/alice/pumps/issues'
        issue = {'title': 'Pump leaks', 'due_date': '2030-01-01T09:00:00+01:00'}
        assert write('POST', '/user/repos', 'repository', {'name': 'pumps'}).status == 201
        assert write('POST', issues, 'issue', {'title': 5}).json()['errors'][0]['pointer'] == '/title'
        assert [write('POST', issues, 'issue', issue).outcome for _ in range(2)] == ['created', 'replayed']
        assert write('PATCH', f'{issues}/1', 'rename', {'title': 'Valve leaks'}).status == 201
        assert [found['title'] for found in gitea.api('GET', issues)] == ['Valve leaks']
        assert [write('DELETE', f'{issues}/1', 'delete').status for _ in range(2)] == [204, 204]
        assert gitea.api('GET', issues) == []
