"""Projects that share a data directory are each governed by their own file, options and environment."""
import json
import signal

import pytest

from harness.gate import command, config
from harness.postgres import with_store
from harness.run import UserProxy
from harness.upstream import Upstream, answer, drop
from harness.waiting import eventually

from .files import KEYED

WRITE = ('-H', 'Authorization: Bearer one', '--json', '{"title": "a"}')
URL = 'http://api.test/x'
FIELDS = {'title': {'type': 'string', 'required': True}}
CREATE = {'route': 'POST /x', 'fields': FIELDS, 'unique': {'by': ['title']}}
APPROVED = {**CREATE, 'approval': {'when': 'always'}}
PROBED = {**CREATE,
          'probe': {'get': '/x/{title}', 'every': '1s', 'found': {'status': 200}, 'absent': {'status': 404}}}


@pytest.fixture
def other():
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture
def other_proxy():
    proxy = UserProxy()
    yield proxy
    proxy.stop()


def project(shell, name, url=None, action=None, upstream=None, **more):
    """Writes NAME/counterfoil.yaml. Every project calls its upstream the same."""
    settings = {'version': 2, 'data': str(shell.data), 'undeclared': 'record', 'mcp': {}, **more}
    if action and 'approval' in action:
        settings['tokens'] = {'max_wait': '100ms'}  # no approval comes while a request waits
    if url:
        settings['upstreams'] = {'default': {'url': url, 'hosts': ['api.test'], **(upstream or {})}}
    if action:
        settings['actions'] = {name: action}
    file = shell.home / name / 'counterfoil.yaml'
    file.parent.mkdir(exist_ok=True)
    file.write_text(with_store(json.dumps(settings), shell.data))
    return '--config', file


def operations(shell):
    """Oldest first."""
    return shell.ask('op', 'list', '--data', shell.data)['operations'][::-1]


def states(shell):
    return [each['state'] for each in operations(shell)]


def approve(shell, operation):
    return shell.run('approve', operation['id'], '--yes', '--fingerprint', operation['fingerprint'],
                     '--data', shell.data)


def test_variables_are_the_runs_own(shell, plain, other):
    """Another address for the same action could be a move, so it stops the older run, and is refused after a write."""
    file = project(shell, 'a', '${API_URL}', CREATE)
    runs = [shell.open(*file, env={'API_URL': server.url, 'UNUSED': 'planted-secret'}) for server in (plain, other)]
    assert [run.curl(*WRITE, URL)[0] for run in runs * 2] == [503, 201] * 2
    assert (plain.effects('/x'), other.effects('/x')) == (0, 1)
    assert not any(b'planted-secret' in each.read_bytes() for each in shell.data.iterdir() if each.is_file())
    assert 'needs its own data' in shell.under(file, ('true',), env={'API_URL': plain.url}).stderr


@pytest.mark.parametrize('second_name, status', [('live', 422), ('staging', 201)])
def test_no_project_gets_anothers_stored_response(shell, plain, other, second_name, status):
    runs = [shell.open(*project(shell, file, upstreams={name: {'url': server.url, 'hosts': ['api.test']}},
                                action={**CREATE, 'upstream': name}))
            for file, name, server in (('a', 'live', plain), ('b', second_name, other))]
    assert [run.curl(*WRITE, '-H', 'Idempotency-Key: same', URL)[0] for run in runs] == [201, status]
    assert [run.curl(*WRITE, URL)[0] for run in runs * 2] == [201] * 4
    assert plain.effects('/x') == other.effects('/x') == 1
    assert len(shell.ask('op', 'list', '--business-key', 'a', '--data', shell.data)['operations']) == 2


@pytest.mark.parametrize('token, status', [('a', 422), ('b', 403)])
def test_idempotency_key_of_another_server_is_refused(shell, plain, other, token, status):
    """The client never gets the first server's response."""
    shell.settings = KEYED
    plain.always('/x', answer(201, body=b'first response'))
    for server, name, expected in (plain, 'a', 201), (other, token, status):
        run = shell.open('--host', f'127.0.0.1:{server.port}')
        got, body = run.curl(f'-HAuthorization: Bearer {name}', '-HIdempotency-Key: k', '-da', server.url + '/x')
        assert got == expected and ('first response' in body) == (server is plain)
    assert not other.seen()


@pytest.mark.parametrize('order', [1, -1])
def test_files_have_their_own_rules_paths_and_receivers(shell, api, plain, other, certs, order):
    strict = project(shell, 'strict', api.url, APPROVED, {'ca_file': 'ca.pem'},
                     notify={'url': other.url + '/strict', 'format': 'slack'})
    (shell.home / 'strict' / 'ca.pem').write_bytes(certs.ca.read_bytes())
    lax = project(shell, 'lax', plain.url, CREATE,
                  notify={'url': other.url + '/lax', 'format': 'slack'})
    del shell.variables['SSL_CERT_FILE']
    held, free = [shell.open(*file) for file in (strict, lax)[::order]][::order]
    assert held.curl(*WRITE, URL)[0] == 503 and free.curl(*WRITE, URL)[0] == 201
    other.wait_seen('/strict')
    held.end()
    shell.open(*lax)
    assert approve(shell, operations(shell)[0]).returncode == 0
    eventually(lambda: states(shell) == ['completed'] * 2)
    assert (api.effects('/x'), plain.effects('/x'), other.seen('/lax')) == (1, 1, [])


@pytest.mark.slow
@pytest.mark.parametrize('order', [1, -1])
def test_profile_uses_each_runs_proxy(shell, plain, user_proxy, order):
    options = ('--profile', f'gitea=localhost:{plain.port}')
    proxied, direct = [shell.open(*options, env=env) for env in ({'http_proxy': user_proxy.url}, {})[::order]][::order]
    assert direct.curl(*WRITE, f'http://localhost:{plain.port}/direct')[0] == 201 and not user_proxy.heads
    assert proxied.curl(*WRITE, f'http://localhost:{plain.port}/proxied')[0] == 201 and len(user_proxy.heads) == 1
    assert plain.effects('/direct') == plain.effects('/proxied') == 1


def test_lost_write_is_not_in_another_projects_report(shell, plain, other):
    first, second = [shell.open(*project(shell, name, server.url, CREATE))
                     for name, server in (('a', plain), ('b', other))]
    plain.plan('/x', drop())
    assert [run.curl(*WRITE, URL)[0] for run in (first, second)] == [504, 201]
    second.end()
    assert second.report == []


@pytest.mark.slow
def test_approved_write_waits_for_its_own_proxy_after_a_restart(shell, plain, user_proxy, other_proxy):
    file = project(shell, 'a', plain.url, APPROVED)
    first = shell.open(*file, env={'http_proxy': user_proxy.url})
    assert first.curl(*WRITE, URL)[0] == 503
    first.end()
    shell.stop_gateway(signal.SIGKILL)
    second = shell.open(*file, env={'http_proxy': other_proxy.url})
    assert second.curl('--json', '{"title": "b"}', URL)[0] == 503
    assert [approve(shell, each).returncode for each in operations(shell)] == [0, 0]
    eventually(lambda: states(shell) == ['queued', 'completed'])
    assert json.loads(plain.last('/x').body) == {'title': 'b'} and not user_proxy.heads
    shell.under(file, ('true',), env={'http_proxy': user_proxy.url})
    eventually(lambda: states(shell) == ['completed'] * 2)
    assert (plain.effects('/x'), len(user_proxy.heads), len(other_proxy.heads)) == (2, 1, 1)


def test_approval_needs_the_rules_of_its_own_project(shell, plain, other):
    own = project(shell, 'a', plain.url, APPROVED)
    run = shell.open(*own)
    assert run.curl(*WRITE, URL)[0] == 503
    run.end()
    shell.stop_gateway()
    shell.open(*project(shell, 'b', other.url, APPROVED))
    [pending] = operations(shell)
    assert 'Start it again' in approve(shell, pending).stderr
    shell.under(own, ('true',))
    assert approve(shell, pending).returncode == 0
    eventually(lambda: states(shell) == ['completed'])
    assert (plain.effects('/x'), other.seen()) == (1, [])


@pytest.mark.parametrize('number', [signal.SIGKILL, signal.SIGTERM])
def test_open_run_attaches_again_without_a_request(shell, plain, other, number):
    """It restarts a gateway that was killed, but not one that was asked to stop."""
    run = shell.open(*project(shell, 'a', '${API_URL}', APPROVED), env={'API_URL': plain.url})
    assert run.curl(*WRITE, URL)[0] == 503
    [pending] = operations(shell)
    shell.under(project(shell, 'b', other.url), ('true',))
    stopped = shell.gateway_pid()
    shell.stop_gateway(number)
    if number == signal.SIGKILL:
        eventually(lambda: (shell.data / 'lock').read_text().strip() not in ('', str(stopped)))
    else:
        assert not (shell.data / 'gate.sock').exists()
    eventually(lambda: approve(shell, pending).returncode == 0)
    eventually(lambda: plain.effects('/x') == 1)


def test_operation_of_a_profile_keeps_its_host(shell, plain):
    host = f'127.0.0.1:{plain.port}'
    shell.under(('--profile', f'gitea={host}'), ('curl', '-s', *WRITE, plain.url + '/api/v1/repos/o/r/issues'))
    shell.stop_gateway()
    assert [each['host'] for each in operations(shell)] == [host]


def test_probe_goes_to_its_own_server(shell, plain, other):
    own, foreign = project(shell, 'a', plain.url, PROBED), project(shell, 'b', other.url, PROBED)
    first, _ = shell.open(*own), shell.open(*foreign)
    plain.plan('/x', drop())
    plain.always('/x/a', answer(503, works=False))
    assert first.curl(*WRITE, URL)[0] == 504
    first.end()
    shell.stop_gateway()
    shell.open(*foreign)
    plain.always('/x/a', answer(200, [('Content-Type', 'application/json')], b'{"title": "a"}', works=False))
    assert states(shell) == ['unknown']
    assert shell.open(*own).curl(*WRITE, URL)[0] == 200
    assert (plain.effects('/x'), other.seen()) == (1, [])


def test_only_a_process_wide_setting_refuses_and_only_while_in_use(shell, plain):
    first = shell.open('--host', '127.0.0.1')
    assert shell.under(project(shell, 'a', plain.url), ('true',)).returncode == 0
    file = project(shell, 'b', plain.url, audit={'checkpoint_entries': 77})
    refused = shell.under(file, ('true',))
    assert refused.returncode == 2 and 'audit.checkpoint_entries' in refused.stderr and '--data' in refused.stderr
    assert 'kill' not in refused.stderr and first.curl(*WRITE, plain.url + '/y')[0] == 201
    first.end()
    eventually(lambda: shell.under(file, ('true',)).returncode == 0)


def test_each_project_sends_its_own_credential(shell, plain, other):
    runs = [shell.open(*project(shell, name, server.url, upstream={
        'credential': {'secret': name, 'allow_unauthenticated': True}, 'accounts': 'all'}))
        for name, server in (('a', plain), ('b', other))]
    listed = shell.ask('secret', 'list', '--data', shell.data)['secrets']
    assert [(each['name'], each['upstreams']) for each in listed] == [('a', ['default']), ('b', ['default'])]
    for name in 'ab':
        assert command('secret', 'set', name, '--data', shell.data, stdin=f'token-{name}').returncode == 0
    assert [run.curl(*WRITE, URL)[0] for run in runs] == [201, 201]
    assert [server.last('/x').get('Authorization') for server in (plain, other)] == ['Bearer token-a', 'Bearer token-b']


@pytest.mark.slow
def test_probe_under_serve_uses_its_own_runs_route(shell, start_gate, plain, other, user_proxy):
    gate = start_gate(config=config(other))
    options = ('--data', gate.data, '--profile', f'gitea=localhost:{plain.port}')
    direct, proxied = shell.open(*options), shell.open(*options, env={'http_proxy': user_proxy.url})
    issues = '/api/v1/repos/o/r/issues'
    plain.plan(issues, drop())
    assert all(run.curl(f'http://localhost:{plain.port}/a')[0] < 400 for run in (direct, proxied))
    assert direct.curl(*WRITE, '-HIdempotency-Key: k', f'http://localhost:{plain.port}{issues}')[0] == 504
    eventually(lambda: any(each.method == 'GET' and each.target.startswith(issues) for each in plain.seen()))
    assert len(user_proxy.heads) == 1


def test_moved_api_keeps_its_keys(shell, plain, other):
    """A variable gives its URL."""
    file = project(shell, 'a', '${API_URL}', CREATE)
    first = shell.under(file, ('curl', '-s', *WRITE, URL), env={'API_URL': plain.url})
    assert 'moved_from' not in first.stderr
    assert 'moved_from' in shell.under(file, ('true',), env={'API_URL': other.url}).stderr
    project(shell, 'a', '${API_URL}', CREATE, {'moved_from': plain.url})
    moved = shell.under(file, ('curl', '-s', *WRITE, URL), env={'API_URL': other.url})
    assert 'obj_1' in first.stdout and moved.stdout == first.stdout and not other.seen()
