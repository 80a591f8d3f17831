"""The gateway serves real Gitea with the configuration imported from Gitea's own Swagger document."""
from harness.openapi import run_import
from servers import Gitea


def test_giteas_own_document(start_gateway, tmp_path):
    with Gitea('http://127.0.0.1') as gitea:
        document = gitea.request('GET', '/swagger.v1.json', {}, None)
        writes = sum(method in ('post', 'put', 'patch', 'delete')
                     for item in document.json()['paths'].values() for method in item)
        imported = run_import(tmp_path, document.body.decode(),
                              '--protect', 'op:issueCreateIssue by title')
        assert f'declared 1 of {writes} write operations' in imported.stderr
        gateway = start_gateway(imported.stdout.replace('127.0.0.1:9000', f'127.0.0.1:{gitea.port}'))
        headers = {'Counterfoil-Key': gateway.key('shop', 'desk')['key']}

        def write(method, path, key, body=None):
            return gateway.request(method, f'/api/v1{path}', token=key, account=f'token {gitea.token}', json=body,
                                   headers=headers)

        issues = '/repos/alice/pumps/issues'
        issue = {'title': 'Pump leaks', 'due_date': '2030-01-01T09:00:00+01:00'}
        assert write('POST', '/user/repos', 'repository', {'name': 'pumps'}).status == 201
        assert write('POST', issues, 'issue', {'body': 'No title'}).json()['error']['code'] == 'business-key-missing'
        assert [write('POST', issues, key, issue).outcome for key in ('issue', 'retry')] == ['created', 'reused']
        assert write('PATCH', f'{issues}/1', 'rename', {'title': 'Valve leaks'}).status == 201
        assert [found['title'] for found in gitea.api('GET', issues)] == ['Valve leaks']
        assert [write('DELETE', f'{issues}/1', 'delete').status for _ in range(2)] == [204, 204]
        assert gitea.api('GET', issues) == []
