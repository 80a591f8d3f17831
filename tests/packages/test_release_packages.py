"""packaging/release/packages.py and the npm launcher. env(1) takes the place of the static program."""
import base64
import csv
import hashlib
import io
import json
import os
import pathlib
import platform
import shutil
import subprocess
import sys
import tarfile
import zipfile

import pytest

from commands import run
from harness.gate import ROOT
from launching import LISTENER, Launched, Replaced, python

PACKAGES = ROOT / 'packaging/release/packages.py'
VERSION = json.loads((ROOT / 'package.json').read_text())['version']
MACHINES = {'x86_64': 62, 'aarch64': 183}
CPU = {'x86_64': 'x64', 'aarch64': 'arm64'}[platform.machine()]
NOTICES = ['LICENSE', 'licenses/zlib.txt', 'sbom.cdx.json']
ENV = {'PATH': os.environ['PATH']}


@pytest.fixture(scope='module')
def stage(tmp_path_factory):
    stage, program = tmp_path_factory.mktemp('stage'), pathlib.Path('/usr/bin/env').read_bytes()
    for name, machine in MACHINES.items():
        files = {f'share/doc/counterfoil/{notice}': b'{}' for notice in NOTICES}
        for path, content in {**files, 'bin/counterfoil': program[:18] + bytes([machine]) + program[19:]}.items():
            (stage / name / path).parent.mkdir(parents=True, exist_ok=True)
            (stage / name / path).write_bytes(content)
    return stage


@pytest.fixture(scope='module')
def dist(stage, tmp_path_factory):
    dist = tmp_path_factory.mktemp('dist')
    run(PACKAGES, stage, dist)
    return dist


@pytest.fixture(scope='module')
def prefix(dist, tmp_path_factory):
    prefix = tmp_path_factory.mktemp("it's a prefix")
    run('npm', 'install', '--global', '--offline', '--ignore-scripts', '--no-audit', '--no-fund',
        '--no-update-notifier', '--prefix', prefix, '--cache', prefix / 'cache',
        dist / f'counterfoil-{VERSION}.tgz', dist / f'counterfoil-linux-{CPU}-{VERSION}.tgz')
    return prefix


class TestLauncher(Replaced):
    @pytest.fixture
    def launch(self, prefix):
        return [str(prefix / 'bin/counterfoil')], ENV


class TestLauncherUnderNode(Launched):
    @pytest.fixture
    def launch(self, prefix):
        return ['node', str(prefix / 'bin/counterfoil')], ENV


def test_sigterm_to_npx_reaches_the_program(prefix, tmp_path):
    (tmp_path / 'node_modules').mkdir()
    (tmp_path / 'node_modules/.bin').symlink_to(prefix / 'bin')
    words = ['npx', '--offline', '--no-update-notifier', '--registry=http://127.0.0.1:1', 'counterfoil']
    script = 'import signal; signal.alarm(60)' + LISTENER + '    break'
    with subprocess.Popen([*words, *python(script)], cwd=tmp_path, text=True,
                          env={**ENV, 'HOME': str(tmp_path)}, stdout=subprocess.PIPE) as npx:
        assert npx.stdout.readline().startswith('ready')
        npx.terminate()
        assert npx.stdout.read() == 'got SIGTERM\n'


def launch_with(prefix, tmp_path, script):
    (tmp_path / 'preload.cjs').write_text(script)
    return subprocess.run([prefix / 'bin/counterfoil', 'echo', 'started'], capture_output=True, text=True, timeout=60,
                          env={**ENV, 'NODE_OPTIONS': f'--require {tmp_path}/preload.cjs'})


@pytest.mark.parametrize('name, value, status, message', [
    ('platform', 'darwin', 126, f'darwin-{CPU} is not supported'),
    ('arch', 'riscv64', 126, 'linux-riscv64 is not supported'),
    ('arch', 'arm64' if CPU == 'x64' else 'x64', 127, 'which holds the program, is not installed'),
])
def test_the_launcher_says_why_there_is_no_program(prefix, tmp_path, name, value, status, message):
    done = launch_with(prefix, tmp_path, f'Object.defineProperty(process, "{name}", {{value: "{value}"}})')
    assert (done.returncode, done.stdout) == (status, '') and message in done.stderr


def test_the_output_of_a_preloaded_module_is_not_executed(prefix, tmp_path):
    assert launch_with(prefix, tmp_path, 'console.log("exit 3"); setInterval(() => 0, 1000)').stdout == 'started\n'


def test_the_launcher_rejects_the_program_of_another_version(prefix, tmp_path):
    copy = shutil.copytree(prefix, tmp_path / 'copy', symlinks=True)
    (copy / f'lib/node_modules/counterfoil-linux-{CPU}/package.json').write_text('{"version": "0.0.1"}')
    assert 'has version 0.0.1' in launch_with(copy, tmp_path, '').stderr


def test_npm_manifests(dist):
    def read(name):
        with tarfile.open(dist / f'{name}-{VERSION}.tgz') as archive:
            return json.load(archive.extractfile('package/package.json')), archive.getnames()

    main, _ = read('counterfoil')
    assert 'scripts' not in main and len(main['optionalDependencies']) == 2
    for name, version in main['optionalDependencies'].items():
        manifest, files = read(name)
        assert (manifest['version'], manifest['os'], manifest['cpu']) == (version, ['linux'], name.split('-')[2:])
        assert 'scripts' not in manifest and {f'package/{notice}' for notice in NOTICES} < set(files)


def test_the_repository_names_no_unpublished_package():
    for path in 'package.json', 'bindings/npm/package.json', 'bindings/python/pyproject.toml':
        assert 'ependencies' not in (ROOT / path).read_text()


@pytest.mark.parametrize('machine', MACHINES)
def test_a_wheel_records_each_file_and_tag(dist, machine):
    [path] = dist.glob(f'*{machine}.whl')
    info = f'counterfoil-{VERSION}.dist-info'
    with zipfile.ZipFile(path) as wheel:
        files = {name: wheel.read(name) for name in wheel.namelist()}
    rows = list(csv.reader(files.pop(f'{info}/RECORD').decode().splitlines()))
    assert rows == [[name, 'sha256=' + base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode()[:-1],
                     str(len(content))] for name, content in files.items()] + [[f'{info}/RECORD', '', '']]
    tags = [line.split('-')[-1] for line in files[f'{info}/WHEEL'].decode().splitlines() if line.startswith('Tag:')]
    assert path.stem.split('-')[-1].split('.') == tags and f'musllinux_1_1_{machine}' in tags
    assert {f'{info}/licenses/LICENSE', f'{info}/sboms/sbom.cdx.json', 'counterfoil/py.typed'} < set(files)


def test_pip_installs_the_program_and_the_library(dist, tmp_path):
    run(sys.executable, '-m', 'pip', 'install', '--no-index', '--find-links', dist, '--target', tmp_path, 'counterfoil')
    run(tmp_path / 'bin/counterfoil', sys.executable, '-c', 'from counterfoil import send', cwd=tmp_path)


@pytest.mark.parametrize('machine, architecture', [('x86_64', 'amd64'), ('aarch64', 'arm64')])
def test_an_image_has_only_the_program_and_public_roots(dist, machine, architecture):
    with tarfile.open(dist / f'counterfoil-{VERSION}-linux-{machine}.oci.tar') as archive:
        def blob(descriptor):
            content = archive.extractfile('blobs/' + descriptor['digest'].replace(':', '/')).read()
            assert descriptor['digest'] == 'sha256:' + hashlib.sha256(content).hexdigest()
            return content

        manifest = json.loads(blob(json.load(archive.extractfile('index.json'))['manifests'][0]))
        config, [layer] = json.loads(blob(manifest['config'])), map(blob, manifest['layers'])
    assert (config['architecture'], config['config']['User']) == (architecture, '990:990')
    with tarfile.open(fileobj=io.BytesIO(layer)) as files:
        assert {each.name for each in files if not each.isdir() and not each.name.startswith('usr/share/doc/')} == {
            'usr/bin/counterfoil', 'etc/ssl/certs/ca-certificates.crt'}
        assert {each.name: each.uid for each in files if each.uid} == {'var/lib/counterfoil': 990}
        assert {f'usr/share/doc/counterfoil/{notice}' for notice in NOTICES} < set(files.getnames())
        assert files.extractfile('etc/ssl/certs/ca-certificates.crt').read().count(b'BEGIN') == len(
            os.listdir('/usr/share/ca-certificates/mozilla'))


def test_the_same_stage_gives_the_same_bytes(stage, dist, tmp_path):
    run(PACKAGES, stage, tmp_path)
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == {
        path.name: path.read_bytes() for path in dist.iterdir()}


@pytest.mark.parametrize('damage, message', [
    (lambda stage: shutil.copy(stage / 'aarch64/bin/counterfoil', stage / 'x86_64/bin'), 'not a program for x86_64'),
    (lambda stage: os.unlink(stage / 'aarch64/share/doc/counterfoil/sbom.cdx.json'), 'needs LICENSE and an SBOM'),
    (shutil.rmtree, 'has no directory'),
])
def test_a_faulty_stage_gives_no_package(stage, tmp_path, damage, message):
    damage(shutil.copytree(stage, tmp_path / 'stage'))
    done = subprocess.run([PACKAGES, tmp_path / 'stage', tmp_path / 'dist'], capture_output=True, text=True)
    assert done.returncode == 1 and message in done.stderr and not (tmp_path / 'dist').exists()
