import fcntl
import os
import pathlib
import subprocess

import pytest

from harness.gate import BINARY
from harness.run import Shell
from harness.upstream import Upstream

RELEASE_0_3_0 = 'c59dc684'
REPOSITORY = pathlib.Path(__file__).resolve().parents[3]


@pytest.fixture(scope='session')
def released():
    """Release 0.3.0: COUNTERFOIL_RELEASED, or else built once from the history, beside the program under test."""
    if named := os.environ.get('COUNTERFOIL_RELEASED'):
        return pathlib.Path(named).resolve()
    source = pathlib.Path(BINARY).resolve().parent / f'release-{RELEASE_0_3_0}'
    program = source / 'build' / 'counterfoil'
    source.mkdir(exist_ok=True)
    with open(source / 'lock', 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (source / 'built').exists():
            archive = subprocess.run(f'git archive {RELEASE_0_3_0}', shell=True, cwd=REPOSITORY, capture_output=True)
            if archive.returncode:
                pytest.skip(f'needs commit {RELEASE_0_3_0}; run git fetch --unshallow')
            subprocess.run(['tar', '-x'], input=archive.stdout, cwd=source, check=True)
            plain = {name: value for name, value in os.environ.items() if name not in ('LD_PRELOAD', 'MAKEFLAGS')}
            subprocess.run(['meson', 'setup', 'build', '--buildtype=plain', '-Doptimization=0'], cwd=source, env=plain,
                           check=True)
            subprocess.run(['ninja', '-C', 'build', 'counterfoil'], cwd=source, env=plain, check=True)
            (source / 'built').touch()
    return program


@pytest.fixture
def shell(tmp_path):
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


@pytest.fixture
def api():
    server = Upstream()
    yield server
    server.stop()
