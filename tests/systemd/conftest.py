"""Each test gets a new machine. `make test-systemd` prepares its system and the package."""
import os
import pathlib
import re
import shutil
import subprocess
from collections.abc import Iterator

import pytest

from harness.gate import BINARY, ROOT
from harness.upstream import Upstream
from upgrade.conftest import COMMITS, build_release

from machine import boot
from service import Service

WORK = ROOT / 'build-systemd'


@pytest.fixture(scope='session')
def current() -> pathlib.Path:
    """The folder of the package under test."""
    return ROOT / 'build-deb'


@pytest.fixture(scope='session')
def released() -> pathlib.Path:
    """The folder of release 0.11.0's package, with that release's units and scripts."""
    source = WORK / 'release-0.11.0'
    if not list(source.glob('build-deb/*.deb')):
        program = build_release(COMMITS['0.11.0'], 'COUNTERFOIL_RELEASED_0_11_0')
        (source / 'build/docs/man').mkdir(parents=True, exist_ok=True)
        archive = subprocess.run(['git', 'archive', COMMITS['0.11.0']], cwd=ROOT, capture_output=True, check=True)
        subprocess.run(['tar', '-x'], input=archive.stdout, cwd=source, check=True)
        shutil.copy(program, source / 'build/counterfoil')
        shutil.copy(pathlib.Path(BINARY).parent / 'docs/man/counterfoil.yaml.5', source / 'build/docs/man')
        # Between releases, the package under test has the last release's version too.
        changelog = source / 'packaging/debian/changelog'
        changelog.write_text(re.sub(r'\)', '~)', changelog.read_text(), count=1))
        plain = {name: value for name, value in os.environ.items() if name != 'MAKEFLAGS'}
        subprocess.run(['tools/deb', 'build-deb', 'build'], cwd=source, env=plain, check=True)
    return source / 'build-deb'


@pytest.fixture
def package() -> str:
    """Names the fixture of the package that is installed first."""
    return 'current'


@pytest.fixture
def service(package: str, current: pathlib.Path, tmp_path: pathlib.Path,
            request: pytest.FixtureRequest) -> Iterator[Service]:
    """The running service, whose clients have made their first payments."""
    for name, folder in ('first', request.getfixturevalue(package)), ('current', current):
        [file] = folder.glob('counterfoil_*.deb')
        (tmp_path / name).mkdir()
        shutil.copy(file, tmp_path / name)
    with boot(WORK / 'root', tmp_path, tmp_path / 'boot.log') as machine:
        upstream = Upstream()
        try:
            started = Service(machine, upstream)
            try:
                started.clients.await_payments()
                yield started
            finally:
                started.clients.stop()
        finally:
            upstream.stop()
