"""Projects that share a data directory are each governed by their own file, options and environment."""
import json
import shlex
import uuid

import pytest

from harness.postgres import ON_POSTGRES, with_store
from harness.upstream import Upstream, answer, drop

from ..test_leftovers import with_private_var_tmp

WRITE = ('-H', 'Authorization: Bearer one', '--json', '{"title": "a"}')
URL = 'http://api.test/x'
FIELDS = {'title': {'type': 'string'}}
APPROVED = {'route': 'POST /x', 'fields': FIELDS, 'approval': {'when': 'always'}}


@pytest.fixture
def other():
    server = Upstream()
    yield server
    server.stop()


def project(shell, name, url=None, action=None, upstream=None, **more):
    """Writes NAME/counterfoil.yaml. Every project calls its upstream and its action the same."""
    settings = {'data': str(shell.data), 'mcp': {}, **more}
    if action and 'approval' in action:
        settings['tokens'] = {'max_wait': '100ms'}  # no approval comes while a request waits
    if url:
        settings['upstreams'] = {'default': {'url': url, 'hosts': ['api.test'], **(upstream or {})}}
    if action:
        settings['actions'] = {'create': action}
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


@pytest.mark.parametrize('off', [{'without_token': 'observe'}, {'undeclared': 'pass'}, {'protect': ['PATCH']},
                                 {'reads': ['POST /x']}])
def test_remembered_file_never_turns_protection_off(shell, plain, off):
    file = project(shell, 'a', **off)
    host = ('--host', '127.0.0.1')
    shell.under((*file, *host), ('true',))
    run = shell.open('--data', shell.data, *host)
    plain.plan('/x', drop())
    assert [run.curl(*WRITE, plain.url + '/x')[0] for _ in range(2)] == [504, 409] and plain.effects('/x') == 1


def test_remembered_file_is_named_and_read_with_this_environment(shell, plain, other):
    file = project(shell, 'a', '${API_URL}', APPROVED)
    options = ('--data', shell.data, '--host', 'api.test')
    shell.open(*file, env={'API_URL': plain.url})
    run = shell.open(*options, env={'API_URL': other.url})
    assert run.curl(*WRITE, URL)[0] == 409 and approve(shell, operations(shell)[0]).returncode == 0
    other.wait_seen('/x')
    notice = shell.finish(run.process, '\n').stderr.splitlines()[0]
    assert f'using {file[1]}' in notice and f'delete {shell.data}/attach' in notice and not plain.seen()
    unset = shell.under(options, ('true',))
    assert unset.returncode == 2 and 'API_URL is not set' in unset.stderr and f'{shell.data}/attach' in unset.stderr
    (shell.data / 'attach').unlink()
    dropped = shell.under(options, ('true',))
    assert dropped.returncode == 0 and str(file[1]) not in dropped.stderr


@pytest.mark.slow
@pytest.mark.skipif(ON_POSTGRES, reason='a run without a file uses SQLite')
def test_run_restarts_its_gateway_without_a_later_projects_file(shell, plain, other):
    run = shell.open('--host', '127.0.0.1')
    shell.under(project(shell, 'a', '${API_URL}'), ('true',), env={'API_URL': other.url})
    shell.stop_gateway()
    assert run.curl(*WRITE, plain.url + '/x')[0] == 201
    assert 'API_URL is not set' in shell.under(('--host', '127.0.0.1'), ('true',)).stderr


@pytest.mark.slow
@pytest.mark.skipif(ON_POSTGRES, reason='a file that names the store is never skipped')
def test_remembered_file_without_its_variable_is_skipped_if_unrelated(shell, plain, other):
    host = f'127.0.0.1:{plain.port}'
    unlisted = {'default': {'url': '${API_URL}'}}
    for name, settings, status in [('own', {'upstreams': {**unlisted, 'own': {'url': plain.url}}}, 2),
                                   ('strict', {'url': '${API_URL}', 'action': APPROVED, 'undeclared': 'deny'}, 2),
                                   ('a', {'upstreams': unlisted, 'action': APPROVED}, 0),
                                   ('a', {'url': '${API_URL}', 'action': APPROVED}, 0)]:
        file = project(shell, name, **settings)
        assert shell.under(file, ('true',), env={'API_URL': other.url}).returncode == 0
        ran = shell.under(('--host', host), ('true',))
        assert ran.returncode == status and 'API_URL is not set' in ran.stderr, settings
    shell.stop_gateway()
    run = shell.open('--host', host)
    plain.plan('/x', drop())
    assert [run.curl(*WRITE, plain.url + '/x')[0] for _ in range(2)] == [504, 409]
    for related in ('api.test', f'127.0.0.1:{other.port}', '127.0.0.1'):  # its business keys would not apply
        assert shell.under(('--host', related), ('true',)).returncode == 2
    (shell.data / 'used-hosts').unlink()  # as after an upgrade
    assert shell.under(('--host', host), ('true',)).returncode == 2


@pytest.mark.skipif(ON_POSTGRES, reason='a file that names the store is never skipped')
def test_file_is_not_skipped_for_a_host_that_a_full_disk_kept_from_its_record(shell, plain, other):
    declared = shlex.join(shell.argv(('--data', shell.data, *project(shell, 'a', '${API_URL}', APPROVED)), ['true']))
    named = shlex.join(shell.argv(('--data', shell.data, '--host', f'127.0.0.1:{plain.port}'), ['true']))
    shell.data.mkdir(0o700, parents=True)
    (shell.data / 'used-hosts').symlink_to('/var/tmp/small/record')
    ran = with_private_var_tmp(shell, f"""
        mkdir /var/tmp/small; mount -t tmpfs -o nr_blocks=1 tmpfs /var/tmp/small; echo >/var/tmp/small/filler
        API_URL={plain.url} {declared}; rm /var/tmp/small/filler; API_URL={other.url} {declared}
        {named} || echo $?""")
    assert ran.stdout == '2\n' and 'API_URL is not set' in ran.stderr


@pytest.mark.parametrize('has_keys', [True, False])
def test_new_url_is_announced_and_a_moved_api_keeps_its_keys(shell, plain, other, has_keys):
    action = {'route': 'POST /x', 'fields': FIELDS, **({'unique': {'by': ['title']}} if has_keys else {})}
    file = project(shell, 'a', '${API_URL}', action)
    first = shell.under(file, ('curl', '-s', *WRITE, URL), env={'API_URL': plain.url})
    later = [shell.under(file, ('true',), env={'API_URL': server.url}) for server in (other, other, plain)]
    assert ['upstreams.default.moved_from' in ran.stderr for ran in (first, *later)] == [False, has_keys, False, False]
    if has_keys:
        project(shell, 'a', '${API_URL}', action, {'moved_from': plain.url})
        moved = shell.under(file, ('curl', '-s', *WRITE, URL), env={'API_URL': other.url})
        assert moved.stdout == first.stdout and not other.seen()


@pytest.mark.parametrize('at_once', [False, True])
def test_variables_are_the_runs_own(shell, plain, other, at_once):
    """The same write, with the same business key, reaches each server once."""
    file = project(shell, 'a', '${API_URL}', {'route': 'POST /x', 'fields': FIELDS, 'unique': {'by': ['title']}})
    for is_retry in (False, True):
        if is_retry:
            shell.stop_gateway()
        for server in (plain, other):
            run = shell.open(*file, env={'API_URL': server.url, 'UNUSED': 'planted-secret'})
            assert run.curl(*WRITE, URL)[0] == 201 and server.effects('/x') == 1
            if not at_once:
                run.end()
    assert [each['upstream'] for each in operations(shell)] == ['default'] * 2
    assert not any(b'planted-secret' in each.read_bytes() for each in shell.data.iterdir() if each.is_file())


@pytest.mark.slow
@pytest.mark.parametrize('tokens', ['aa', 'ab'])
def test_one_key_serves_each_server(shell, plain, other, tokens):
    """It is still one key for each server, and the audit log agrees with the store."""
    key = ('-H', f'Idempotency-Key: {uuid.uuid4()}')
    for _ in range(2):
        for server, token in zip((plain, other), tokens):
            write = ('-H', f'Authorization: Bearer {token}', *key, '-d', 'a')
            server.always('/x', answer(201, body=server.url.encode()))
            run = shell.open('--host', f'127.0.0.1:{server.port}')
            assert run.curl(*write, server.url + '/x') == (201, server.url)
            assert run.curl(*write, server.url + '/y')[0] == 422 and server.effects() == 1
            run.end()
        shell.stop_gateway()
    if not ON_POSTGRES:
        vkey = (shell.data / 'keys' / 'audit.vkey').read_text().strip()
        assert shell.run('audit', 'verify', '--vkey', vkey, '--state', shell.data).returncode == 0
