"""The wheels, from the release's files and from an index on loopback.

For the other architecture, uv and Python are native and only select its wheel. The program is emulated.
"""
import shutil
import tomllib

import pytest

import packages
from artefacts import ARCHES, DIST, NATIVE, NEXT_VERSION, VERSION, manual, next_stage, stage
from harness.gate import ROOT
from protection import check_all, check_mcp_install

native_only = pytest.mark.skipif(NATIVE not in ARCHES, reason='needs the native program')


@pytest.fixture
def published(index):
    (index.directory / 'counterfoil').mkdir(parents=True)
    for path in DIST.glob('*.whl'):
        shutil.copy(path, index.directory / 'counterfoil')
    return index.directory / 'counterfoil'


def platform(arch, libc='gnu'):
    return [] if (arch, libc) == (NATIVE, 'gnu') else ['--python-platform', f'{arch}-unknown-linux-{libc}']


def publish_next(directory):
    project = tomllib.loads((ROOT / 'bindings/python/pyproject.toml').read_text())['project']
    name, content = packages.wheel(next_stage(NATIVE), {**project, 'version': NEXT_VERSION})
    (directory / name).write_bytes(content)


def test_uvx(workstation, published, arch, upstream):
    workstation.program = ['uvx', *platform(arch), 'counterfoil']
    check_all(workstation, upstream)
    assert {path.read_bytes() for path in workstation.home.rglob('bin/counterfoil')} == {stage(arch).program.content}


def test_uv_tool_install(workstation, published, arch, upstream):
    workstation.run('uv', 'tool', 'install', *platform(arch), 'counterfoil')
    check_all(workstation, upstream)
    assert (workstation.home / '.local/bin/counterfoil').read_bytes() == stage(arch).program.content


def test_the_wheel_suits_musl(workstation, published, arch):
    workstation.run('uv', 'pip', 'install', *platform(arch, 'musl'), '--target', 'site', 'counterfoil')
    assert (workstation.home / 'site/bin/counterfoil').read_bytes() == stage(arch).program.content


@native_only
def test_installing_the_file_asks_no_index(workstation, index):
    workstation.download('*.whl')
    for script in (manual('uv tool install', NATIVE) + 'uv tool upgrade --all\n',
                   'python -m venv venv; . venv/bin/activate\n' + manual('pip install', NATIVE) +
                   'python -c "from counterfoil import send"; test -x venv/bin/counterfoil\n'):
        assert f'counterfoil {VERSION} ' in workstation.sh(script + 'counterfoil --version')
    assert index.asked == []


@native_only
def test_mcp_install_outlives_the_cache_of_uvx(workstation, published):
    workstation.program = ['uvx', 'counterfoil']
    check_mcp_install(workstation, ['.cache/uv'], lambda: publish_next(published))


@native_only
def test_mcp_install_follows_uv_tool_upgrade(workstation, published):
    def upgrade():
        publish_next(published)
        workstation.run('uv', 'tool', 'upgrade', 'counterfoil')

    workstation.run('uv', 'tool', 'install', 'counterfoil')
    check_mcp_install(workstation, ['.cache/uv'], upgrade)
