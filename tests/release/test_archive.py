"""The checksums, and the archive on the smallest and on a common system."""
import hashlib
import json
import pathlib
import re
import shutil
import subprocess

import pytest

from artefacts import ARCHES, DIST, INSTALL_COMMANDS, VERSION, manual, stage
from machine import BUNDLE
from protection import CURL, WGET, check_all, post, serve, url


@pytest.fixture
def busybox(new_machine, tmp_path):
    root = tmp_path / 'root'
    for directory in root / 'bin', (root / BUNDLE).parent:
        directory.mkdir(parents=True)
    (root / BUNDLE).touch()
    subprocess.run([shutil.copy('/bin/busybox', root / 'bin'), '--install', root / 'bin'], check=True)
    return new_machine(root, {'PATH': '/bin'})


def install(machine, arch):
    machine.download('SHA256SUMS', f'*-linux-{arch}.tar.gz')
    assert f'counterfoil {VERSION} ' in machine.sh(manual('tar -x', arch))
    machine.env['PATH'] += f':{machine.home}/.local/bin'


def test_every_file_has_its_checksum():
    assert dict(line.split()[::-1] for line in (DIST / 'SHA256SUMS').read_text().splitlines()) == {
        path.name: hashlib.sha256(path.read_bytes()).hexdigest()
        for path in DIST.iterdir() if path.name != 'SHA256SUMS'}


def test_a_damaged_download_is_not_installed(busybox):
    busybox.download('SHA256SUMS', f'*-linux-{ARCHES[0]}.tar.gz')
    busybox.sh('echo >>$(ls *.tar.gz)')
    assert 'FAILED' in busybox.run('sh', '-c', manual('tar -x', ARCHES[0]), status=127).stdout


def test_the_manual_checks_the_other_formats(debian):
    debian.download('SHA256SUMS', '*.tgz')
    assert f'counterfoil-{VERSION}.tgz: OK' in debian.sh(manual('--ignore-missing', ARCHES[0]))


def test_each_install_command_of_the_manual_has_a_test():
    sources = ''.join(path.read_text() for path in pathlib.Path(__file__).parent.glob('test_*.py'))
    tested = {manual(words, ARCHES[0]) for words in re.findall(r"manual\('(.+?)',", sources)}
    assert len(tested) == len(INSTALL_COMMANDS)


@pytest.mark.parametrize('system, client', [('busybox', WGET), ('debian', CURL)], ids=['busybox', 'debian'])
def test_protects_writes(request, system, client, arch, upstream):
    machine = request.getfixturevalue(system)
    install(machine, arch)
    check_all(machine, upstream, client)


def test_holds_the_program_its_manuals_and_licences(debian, arch):
    install(debian, arch)
    prefix, program = debian.home / '.local', stage(arch).program.content
    assert (prefix / 'bin/counterfoil').read_bytes() == program and len(program) < 15_000_000
    for name in 'man/man1/counterfoil.1', 'man/man5/counterfoil.yaml.5', 'doc/counterfoil/LICENSE':
        assert (prefix / 'share' / name).stat().st_size
    sbom = json.loads((prefix / 'share/doc/counterfoil/sbom.cdx.json').read_text())
    assert {'musl', 'openssl', 'libunistring'} < {component['name'] for component in sbom['components']}


def test_installs_over_a_running_program_which_verifies_certificates(busybox, arch, upstream, certs):
    busybox.bundle.write_bytes(certs.other_certificate.read_bytes())
    install(busybox, arch)
    _, port = serve(busybox, 'serve', '--listen', '127.0.0.1:0', '--admin', '127.0.0.1:0', '--upstream', url(upstream))
    install(busybox, arch)
    assert post(port, 1)[0] >= 500 and upstream.effects() == 0
