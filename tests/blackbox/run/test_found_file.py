"""A file that a command finds by itself: where it is looked for, and when it is trusted."""
import os
import pathlib
import pty
import shlex
import shutil
import signal
import subprocess
from collections.abc import Iterator
from typing import Any

import pytest
import yaml

from harness.drilled import PAY, PAYS_TWO, SECONDS, User, command_of
from harness.gate import BINARY
from harness.waiting import eventually

FILE, UNTRUSTED = 'counterfoil.yaml', 'not trusted, because'
PAYS = ['run', '--', *command_of(PAYS_TWO)]
BY_INVOICE = {'route': PAY, 'unique': {'by': ['invoice']}}
PROBED = {'pay': {**BY_INVOICE, 'probe': {'get': '/v1/payments?invoice={invoice}',
                                          'found': {'status': 200, 'at': '/data/0'},
                                          'absent': {'status': 200, 'empty': '/data'}}}}
COMMANDED = {'pay': {**BY_INVOICE, 'probe': {'command': ['./search']}}}
SHARED = '${HOME}/records'


class Project:
    """A repository below the user's home directory."""

    def __init__(self, user: User, name: str = 'project') -> None:
        self.user, self.root = user, user.home / name
        self.file = self.root / FILE
        (self.root / '.git').mkdir(parents=True)

    def write(self, upstream: dict[str, Any] | None = None, **settings: object) -> None:
        self.file.write_text(yaml.safe_dump({
            'version': 2, 'upstreams': {'default': {'url': self.user.api.url, **(upstream or {})}},
            'actions': {'pay': BY_INVOICE}, **settings}))

    def run(self, *arguments: object, at: str = '.', stdin: int = subprocess.DEVNULL, stderr: int = subprocess.PIPE,
            **variables: str) -> subprocess.CompletedProcess[str]:
        (self.root / at).mkdir(parents=True, exist_ok=True)
        ran = subprocess.run([BINARY, *map(str, arguments)], cwd=self.root / at, text=True, timeout=SECONDS,
                             env={**self.user.variables, **variables}, stdin=stdin, stdout=subprocess.PIPE,
                             stderr=stderr)
        print(ran.stdout, ran.stderr)
        return ran

    def refuses(self, *arguments: object, **options: Any) -> bool:
        ran = self.run(*arguments, **options)
        return ran.returncode == 2 and UNTRUSTED in ran.stderr and '--config' in ran.stderr

    def payments(self) -> int:
        return len(self.user.api.runs[0])


@pytest.fixture
def project(tmp_path: pathlib.Path) -> Iterator[Project]:
    with User(tmp_path) as user:
        yield Project(user)


@pytest.mark.every_case
@pytest.mark.parametrize('settings', [
    {'audit': {'anchors': ['http://127.0.0.1:1/anchor']}},
    {'actions': COMMANDED},
    {'actions': PROBED},
    {'actions': {'pay': {**BY_INVOICE, 'fields': {'invoice': {'type': 'string', 'default': 'other'}}}}},
    {'actions': {'pay': {**BY_INVOICE, 'failed_when': [{'at': '/a', 'is': '${SECRET}'}]}}},
    {'mcp_servers': {'shop': {'command': ['./server']}}},
    {'data': '${HOME}/${SECRET}'},
    {'data': 'records\n'},
    {'upstream': {'url': 'http://127.0.0.1:1/${SECRET}'}},
    {'upstream': {'url': 'http://127.0.0.1:443'}},
    {'upstream': {'hosts': ['api.test']}},
    {'upstream': {'url': 'http://localhost', 'hosts': ['localhost']}},
    {'upstream': {'proxy': 'http://127.0.0.1:1'}},
    {'upstream': {'ca_file': 'ca.pem'}},
    {'upstream': {'profile': './own.yaml'}},
    {'upstream': {'profile': '${SECRET}'}},
    {'upstream': {'profile': 'stripe'}},
], ids=str)
def test_script_does_not_load_a_file_that_can_do_harm(project: Project, settings: dict[str, Any]) -> None:
    project.write(**settings)
    ran = project.run(*PAYS, SECRET='made-up-value')
    assert ran.returncode == 2 and UNTRUSTED in ran.stderr and f'add --config ./{FILE}' in ran.stderr
    assert 'made-up-value' not in ran.stderr and not project.payments()
    assert not list(project.user.home.rglob('gate.log'))


def test_harmless_file_loads_unasked(project: Project) -> None:
    project.write({'hosts': [project.user.api.host], 'timeout': '1m'}, data=SHARED)
    assert [project.run(*PAYS).returncode for _ in range(2)] == [0, 0] and project.payments() == 2


def test_named_content_is_trusted_until_it_changes(project: Project) -> None:
    project.write(actions=PROBED)
    assert project.run('config', 'check', FILE).returncode == 0 and project.refuses(*PAYS)
    assert project.run('run', '--config', FILE, '--', 'true').returncode == 0
    assert project.run(*PAYS).returncode == 0 and project.payments() == 2
    project.write(actions=COMMANDED)
    assert project.refuses(*PAYS)


def test_file_of_init_is_trusted_in_every_checkout(project: Project) -> None:
    assert project.run('init', '--host', project.user.api.host, '--protect', f'{PAY} by invoice', '--same-user',
                       '--', *command_of(PAYS_TWO)).returncode == 0
    worktree = Project(project.user, 'worktree')
    shutil.copy(project.file, worktree.file)
    assert worktree.run('run', '--', 'true').returncode == 0
    assert worktree.refuses('run', '--', 'true', HOME=str(worktree.root))


def test_plain_file_of_init_is_harmless_after_an_edit(project: Project) -> None:
    init = ['init', '--host', project.user.api.host, '--protect', f'{PAY} by invoice']
    assert project.run(*init, *PAYS[1:]).returncode == 0
    project.file.write_text(project.file.read_text().replace('for: 30d', 'for: 90d'))
    assert '90d' in project.file.read_text() and project.run(*PAYS).returncode == 0


def test_file_with_a_command_is_trusted_only_in_its_directory(project: Project) -> None:
    clone = Project(project.user, 'clone')
    for checkout in project, clone:
        checkout.write(actions=COMMANDED, data=SHARED)
        (checkout.root / 'search').touch(0o700)
    assert project.run('run', '--config', FILE, '--', 'true').returncode == 0
    assert project.run('run', '--', 'true').returncode == 0 and clone.refuses('run', '--', 'true')


def test_changed_profile_is_not_trusted(project: Project) -> None:
    project.write({'profile': './own.yaml'})
    (project.root / 'own.yaml').write_text('upstreams: {default: {timeout: 1m}}\n')
    assert project.run('run', '--config', FILE, '--', 'true').returncode == 0
    assert project.run('run', '--', 'true').returncode == 0
    (project.root / 'own.yaml').write_text('upstreams: {default: {hosts: [api.test]}}\n')
    assert project.refuses('run', '--', 'true')


def test_terminal_asks_once(project: Project) -> None:
    project.write(actions=PROBED)
    ours, theirs = pty.openpty()
    for answer, status, payments in (b'n\n', 2, 0), (b'y\n', 0, 2):
        os.write(ours, answer)
        assert (project.run(*PAYS, stdin=theirs, stderr=theirs).returncode, project.payments()) == (status, payments)
    assert os.read(ours, 65536).count(b'[y/N]') == 2
    os.close(ours)
    os.close(theirs)
    assert project.run(*PAYS).returncode == 0


def test_data_directory_of_a_clone_is_not_trusted(project: Project) -> None:
    # It also has the records that let its own gateway restart, and even the same path.
    project.write()
    data = project.root / 'counterfoil-data'
    assert project.run('run', '--config', FILE, '--', 'true', HOME=os.devnull).returncode == 0
    assert project.run('stop', '--data', data).returncode == 0
    shutil.copytree(data, project.root / 'copy', ignore=shutil.ignore_patterns('*.sock'))
    shutil.rmtree(data)
    (project.root / 'copy').rename(data)
    (data / 'attach').chmod(0o644)
    assert project.refuses(*PAYS) and project.refuses('op', 'list') and not (data / 'gate.json').exists()


@pytest.mark.every_case
@pytest.mark.parametrize('name', [FILE, 'gate.yaml'])
def test_operator_commands_read_no_variable_for_an_untrusted_file(project: Project, name: str) -> None:
    project.write(data='${SECRET}/records')
    project.file.rename(project.root / name)
    for command in 'status', 'op list', 'console', 'audit show', 'backup out', 'key list':
        assert project.refuses(*command.split(), SECRET=str(project.root)), command


def test_operator_commands_do_not_restart_a_gateway_with_a_changed_file(project: Project) -> None:
    project.write(actions=PROBED, data=SHARED)
    data = project.user.home / 'records'
    assert project.run('run', '--config', FILE, '--', 'true').returncode == 0
    # The data directory knows the content, so another home directory need not.
    for arguments in ('stop', '--data', data), ('op', 'list', '--data', data), ('stop', '--data', data):
        assert project.run(*arguments, HOME=os.devnull).returncode == 0
    project.write(actions=PROBED, data=SHARED, log={'level': 'debug'})
    assert project.refuses('status') and project.refuses('console') and project.refuses('op', 'list', '--data', data)
    way_out = shlex.split(project.run('status').stderr.split('counterfoil run')[1])
    assert project.run('run', *way_out).returncode == 0 and project.run('status').returncode == 0


def test_gateway_does_not_reload_a_changed_file(project: Project) -> None:
    project.write()
    data = project.root / 'counterfoil-data'
    with subprocess.Popen([BINARY, 'run', '--', *command_of('echo started; read go; ' + PAYS_TWO)], cwd=project.root,
                          env=project.user.variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as run:
        assert run.stdout and run.stdout.readline() == b'started\n'
        project.write({'url': 'http://127.0.0.1:1', 'hosts': [project.user.api.host]})
        os.kill(yaml.safe_load((data / 'gate.json').read_text())['pid'], signal.SIGHUP)
        eventually(lambda: (data / 'gate.log').read_text().count(UNTRUSTED) >= 2, what='both refused reloads')
        run.communicate(b'\n', SECONDS)
    assert (run.returncode, project.payments()) == (0, 2)


def test_wrapper_does_not_inherit_a_changed_file(project: Project) -> None:
    project.write(mcp_servers={'shop': {}})
    script = f'echo "log: {{level: debug}}" >>{FILE}; "$COUNTERFOIL" mcp --name shop --wrap -- touch started'
    assert UNTRUSTED in project.run('run', '--', 'sh', '-c', script).stderr
    assert not (project.root / 'started').exists()


@pytest.mark.every_case
@pytest.mark.parametrize('settings', [{}, {'data': 'records'}, {'data': SHARED}], ids=str)
def test_subdirectory_has_the_same_store(project: Project, settings: dict[str, Any]) -> None:
    project.write(**settings)
    assert project.run(*PAYS).returncode == 0
    assert f'using ../../{FILE}' in project.run(*PAYS, at='src/deep').stderr and project.payments() == 2
    assert 'INV-2' in project.run('op', 'list', at='src/deep').stdout
    assert not list((project.root / 'src/deep').iterdir())


def test_init_names_the_file_that_it_hides(project: Project) -> None:
    init = ['init', '--host', project.user.api.host, '--protect', f'{PAY} by invoice']
    assert 'no longer applies' not in project.run(*init, *PAYS[1:]).stderr
    assert 'no longer applies' not in project.run(*init, '--output', 'other.yaml', *PAYS[1:], at='src').stderr
    assert f'../{FILE} no longer applies here' in project.run(*init, *PAYS[1:], at='src').stderr


def test_search_ends_at_the_repository_and_below_home(project: Project) -> None:
    project.write()
    (project.root / 'submodule').mkdir()
    (project.root / 'submodule/.git').write_text('gitdir: ../.git/modules/submodule\n')
    assert 'using' not in project.run('run', '--', 'true', at='submodule/src').stderr
    (project.root / '.git').rmdir()
    assert 'using' in project.run('run', '--', 'true', at='src').stderr
    project.file.rename(project.user.file)
    assert 'using' not in project.run('run', '--', 'true').stderr


@pytest.mark.every_case
@pytest.mark.parametrize('selection', ['--config', '--data', 'found'])
def test_operator_commands_outlive_the_last_checkout(project: Project, selection: str) -> None:
    job, data = Project(project.user, 'job'), project.user.home / 'records'
    for checkout in project, job:
        checkout.write(data=SHARED)
    assert job.run(*PAYS).returncode == 0 and job.run('stop', '--data', data).returncode == 0
    shutil.rmtree(job.root)
    options = {'--config': ['--config', project.file], '--data': ['--data', data], 'found': []}[selection]
    assert 'INV-2' in project.run('op', 'list', *options, at='..' if options else '.').stdout
    assert project.run(*PAYS).returncode == 0 and project.payments() == 2


@pytest.mark.every_case
@pytest.mark.parametrize('is_entered', [False, True])
def test_moved_link_is_compared_with_the_last_release(project: Project, is_entered: bool) -> None:
    link = project.root / 'current'

    def release(name: str, route: str) -> subprocess.CompletedProcess[str]:
        project.write(actions={'pay': {**BY_INVOICE, 'route': route}}, data=SHARED)
        (project.root / name).mkdir(exist_ok=True)
        project.file.rename(project.root / name / FILE)
        link.unlink(missing_ok=True)
        link.symlink_to(name)
        if is_entered:
            return project.run(*PAYS, at='current', PWD=str(link))
        return project.run('run', '--config', f'./current/{FILE}', *PAYS[1:])

    assert [release(name, PAY).returncode for name in ('1', '2')] == [0, 0]
    refused = release('3', 'POST /v1/payment')
    assert (refused.returncode, project.payments()) == (2, 2)
    accept = shlex.split(refused.stderr.split('`counterfoil ')[-1].split('`')[0])
    assert project.run(*accept).returncode == 0
    assert (release('3', 'POST /v1/payment').returncode, project.payments()) == (0, 4)
