"""A command line or file that an earlier release protected is still protected, or is refused before anything runs."""
import pytest
import yaml

from harness.drilled import PAY, PAYS_TWO, User, command_of
from harness.gate import Gate
from harness.versions import Version

from .scenario import ORIGIN
from .stored_v1 import recorded

GUIDE = 'docs/guide/upgrade.md'
REMOVED = [('--only', f'{PAY} by invoice'), ('--once', PAY), ('--guard', PAY), ('--repeatable', PAY),
           ('--idempotent', PAY), ('--read', PAY), ('--exact',), ('--observe',)]


@pytest.fixture
def user(tmp_path):
    with User(tmp_path) as user:
        yield user


def refusal(user, *arguments):
    """The error of a command that would make two payments."""
    ran = user.run(*arguments, '--', *command_of(PAYS_TWO))
    assert (ran.returncode, user.api.runs) == (2, [[]])
    assert 'INV-' not in ran.stderr
    return ran.stderr


def write_old_file(user, head=''):
    user.file.write_text(f'{head}upstreams: {{default: {{url: "{user.api.url}", hosts: ["{user.api.host}"]}}}}\n'
                         'without_token: generate\n')


@pytest.mark.parametrize('head', ['', 'version: 1\n'])
@pytest.mark.parametrize('command', ['serve', 'run', 'drill', 'check'])
def test_file_without_version_2_is_refused(user, head, command):
    write_old_file(user, head)
    arguments = ('config', 'check') if command == 'check' else (command, '--config')
    program = ('--', *command_of(PAYS_TWO)) if command in ('run', 'drill') else ()
    ran = user.run(*arguments, user.file, *program)
    error, = ran.stderr.splitlines()
    assert (ran.returncode, user.api.runs) == (2, [[]])
    assert GUIDE in error and 'a new file only needs' in error
    assert not (user.home / 'counterfoil-data').exists()


def test_old_file_with_a_url_is_not_taken_for_a_profile(user):
    actions = {'pay': {'route': PAY, 'fields': {'invoice': {'type': 'string'}}, 'unique': {'by': ['invoice']}}}
    user.file.write_text(yaml.safe_dump({'upstreams': {'default': {'url': user.api.url}}, 'actions': actions}))
    ran = user.run('config', 'check', user.file)
    assert ran.returncode == 2 and 'lacks `version: 2`' in ran.stderr and '--profile' in ran.stderr
    user.file.write_text(yaml.safe_dump({'actions': actions}))
    assert 'is valid as a profile' in user.run('config', 'check', user.file).stdout


def test_profile_needs_no_version(user):
    user.file.write_text(user.run('config', 'profiles', 'stripe').stdout)
    assert user.run('config', 'check', '--profile', user.file).stdout.endswith('is valid as a profile\n')
    user.file.write_text('version: 2\n')
    assert 'a profile cannot set `version`' in user.run('config', 'check', '--profile', user.file).stderr


@pytest.mark.parametrize('option', REMOVED, ids=lambda option: option[0])
@pytest.mark.parametrize('command', ['run', 'drill'])
def test_removed_option_is_refused(user, command, option):
    user.configure({'unique': {'by': ['invoice']}})
    for options in ('--host', user.api.host), ('--config', user.file):
        error, = refusal(user, command, *options, *option).splitlines()
        assert f'{option[0]} was removed; ' in error and GUIDE in error


@pytest.mark.parametrize('command, option', [('run', '--host'), ('run', '--task'), ('drill', '--host'),
                                             ('drill', '--profile'), ('drill', '--task')])
def test_options_without_a_file_are_refused(user, command, option):
    value = {'--host': user.api.host, '--profile': f'gitea={user.api.host}', '--task': 'issue-7'}[option]
    error = refusal(user, command, option, value)
    assert 'needs --config' in error and 'counterfoil init' in error


def test_task_secret_is_refused(user):
    user.configure({'unique': {'per': 'task'}})
    user.variables['COUNTERFOIL_TASK_SECRET'] = 'sixteen bytes or more'
    error = refusal(user, 'run', '--config', user.file, '--task', 'issue-7')
    assert GUIDE in error and 'sixteen' not in error


@pytest.mark.parametrize('options', [(), ('--idempotent', PAY), ('--same-user', '--max-wait', '3s')])
def test_init_in_a_script_needs_protect(user, options):
    error = refusal(user, 'init', '--host', user.api.host, *options)
    assert "--protect 'POST /PATH by FIELD'" in error and not user.file.exists()


def test_run_without_a_file_lists_the_hosts(user):
    ran = user.run('run', '--', *command_of(PAYS_TWO))
    assert (ran.returncode, len(user.api.runs[0])) == (0, 2)
    assert f'--host {user.api.host}' in ran.stderr and 'counterfoil init' in ran.stderr


def test_run_is_refused_while_its_directory_remembers_an_old_file(user):
    write_old_file(user)
    data = user.home / 'data'
    data.mkdir(0o700)
    (data / 'attach').write_text(f'{user.file}\0\0{data}\0')
    error, = refusal(user, 'run', '--data', data).splitlines()
    assert str(user.file) in error and GUIDE in error
    user.configure({'unique': {'by': ['invoice']}})
    assert user.run('run', '--config', user.file, '--data', data, '--', 'true').returncode == 0
    error = refusal(user, 'run', '--data', data)  # another job, which still lacks the option
    assert str(user.file) in error and GUIDE in error
    (data / 'attach').unlink()
    assert user.run('run', '--data', data, '--', 'true').returncode == 0


def test_serve_with_only_a_profile_is_refused(user):
    ran = user.run('serve', '--profile', 'gitea', '--upstream', user.api.url)
    assert ran.returncode == 2 and 'needs --config' in ran.stderr and not (user.home / 'counterfoil-data').exists()


def serve_without_a_file(site):
    site.new_gate = lambda _: Gate(site.home / 'serve', f'http://{ORIGIN}', data=site.data, env=site.env,
                                   version=Version.AS_WRITTEN)
    site.begin({})
    assert '--config' not in site.gate.command()


def test_serve_upstream_replays_stored_keys(tmp_path):
    with recorded(tmp_path, 'serve-keyed-undeclared') as site:
        serve_without_a_file(site)
        assert [site.pay(key=key) for key in ('k1', 'k2', 'k2')] == ['replayed', 'sent', 'replayed']
        assert site.pay('another caller', key='k2', invoice='B') != 'replayed'
        assert [site.pay(key=''), site.pay(key='')] == ['sent', 'sent']
        assert 'without an idempotency key is now sent and recorded' in site.gate.wait_log('config-built-in')
        assert site.gate.operator('/api/warnings').json()['edited_files'] == []


def test_serve_upstream_does_not_resend_an_unknown_write(tmp_path):
    with recorded(tmp_path, 'serve-keyed-unknown') as site:
        serve_without_a_file(site)
        site.headers['Prefer'] = 'wait=0'
        assert site.pay(key='k1') not in ('sent', 'replayed')


@pytest.mark.parametrize('command', [('example',), ('example', '--starter'), ('import-openapi', 'api.yaml')])
def test_printed_files_have_version_2(user, command):
    (user.home / 'api.yaml').write_text('openapi: 3.0.3\npaths: {/pay: {post: {}}}\n')
    plain, old = user.run('config', *command), user.run('config', *command, '--version', '2')
    assert yaml.safe_load(plain.stdout)['version'] == 2
    assert (old.returncode, old.stdout) == (2, '') and GUIDE in old.stderr
