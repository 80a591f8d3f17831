"""Business keys outlast a purge and a restore, and Git leaves their directory alone."""
import shutil
import subprocess

import pytest

from harness.postgres import ON_POSTGRES
from harness.waiting import eventually

from . import test_named as named
from .test_named import REWORDABLE, SAME_USER

start, file = named.start, named.file


@pytest.mark.skipif(ON_POSTGRES, reason='moves the clock, and restores a SQLite backup')
def test_named_key_outlasts_purge_and_restore(shell, start, file, plain, clock):
    shell.use(clock)
    options = file({**REWORDABLE, 'unique': {'by': ['invoice'], 'for': '5d'}}, SAME_USER)
    agent = start(*options, task='job')
    assert agent.pay() == 'obj_1'
    agent.run.end()
    agent = start(*options)
    assert agent.result('/note', {}) == 'obj_2'
    clock.advance(4 * 86400)
    eventually(lambda: len(shell.ask('op', 'list')['operations']) == 1)
    agent.run.end()
    shell.ask('backup', 'copy')
    shell.stop_gateway()
    shutil.rmtree(shell.data)
    shell.ask('restore', 'copy', '--data', shell.data)
    shell.ask('restore', '--acknowledge', '--data', shell.data)
    assert (shell.data / '.gitignore').read_text() == '*\n'
    agent = start(*options, task='job')
    assert agent.pay(memo='again') == 'obj_1'
    clock.advance(2 * 86400)
    assert agent.pay(memo='later') == 'obj_3'


@pytest.mark.skipif(ON_POSTGRES, reason='the harness puts a master key into the directory first')
def test_git_ignores_a_new_data_directory(shell, start):
    start().run.end()
    subprocess.run(['git', 'init', '-q', shell.data.parent], check=True)
    assert subprocess.check_output(['git', 'status', '--porcelain', shell.data], cwd=shell.data.parent) == b''


def test_directory_with_other_files_gets_no_gitignore(shell, start):
    shell.data.mkdir(0o700, parents=True)
    (shell.data / 'agent.py').touch()
    start().run.end()
    assert not (shell.data / '.gitignore').exists()
