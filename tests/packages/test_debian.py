"""The Debian package."""
import pathlib
import re
import sys

from commands import AS_ROOT, run
from harness.gate import BINARY, ROOT

UNITS = ['counterfoil.service', 'counterfoil.socket', 'counterfoil-admin.socket', 'counterfoil-proxy.socket']


def test_lintian_reports_nothing(package):
    assert run('lintian', '--allow-root', '--fail-on', 'error,warning', package) == ''


def test_the_program_is_the_optimized_one_that_the_other_suites_test(installed):
    def build_id(program):
        return re.search(r'Build ID: (\w+)', run('readelf', '--notes', program))[1]

    assert build_id('/usr/bin/counterfoil') == build_id(BINARY)
    # Only an optimized program has the fortified functions that this looks for.
    run(sys.executable, ROOT / 'tests/tools/test_hardening.py', '/usr/bin/counterfoil')


def test_a_write_executes_once_across_a_crash(gate, upstream):
    assert gate.post('/charges', 'order-1').outcome == 'created'
    gate.kill9()
    assert gate.restart().post('/charges', 'order-1').outcome == 'replayed'
    assert upstream.effects('/charges') == 1
    assert b'<html' in gate.admin('/').body
    gate.stop()
    run('/usr/bin/counterfoil', 'audit', 'verify', gate.data / 'audit',
        '--vkey', (gate.data / 'keys/audit.vkey').read_text().strip(), cwd='/')


def test_commands_find_the_services_gateway(gate, tmp_path):
    # Shows that a command without --data reads the packaged configuration.
    config = pathlib.Path('/etc/counterfoil/gate.yaml')
    operation = gate.post('/charges', 'order-2').operation
    run(*AS_ROOT, 'sed', '--in-place=.packaged', f's|^data: .*|data: {gate.data}|', config)
    try:
        assert operation in run('/usr/bin/counterfoil', 'op', 'list', cwd=tmp_path)
    finally:
        run(*AS_ROOT, 'mv', f'{config}.packaged', config)


def test_upgrade_keeps_the_file(installed, package, tmp_path):
    # Up to 0.7.0 the file was a conffile, which dpkg replaces if it is unedited.
    config = pathlib.Path('/etc/counterfoil/gate.yaml')
    released = 'version: 2\nupstreams: {default: {url: "http://127.0.0.1:9000"}}\n'
    control = 'Package: counterfoil\nVersion: 0.7.0\nArchitecture: all\nMaintainer: test\nDescription: test\n'
    for name, text in {'DEBIAN/control': control, 'DEBIAN/conffiles': f'{config}\n', f'.{config}': released}.items():
        (tmp_path / 'old' / name).parent.mkdir(mode=0o755, parents=True, exist_ok=True)
        (tmp_path / 'old' / name).write_text(text)
    run('dpkg-deb', '--root-owner-group', '--build', tmp_path / 'old')
    run(*AS_ROOT, 'dpkg', '--purge', 'counterfoil')
    try:
        assert not config.parent.exists()
        run(*AS_ROOT, 'dpkg', '--install', tmp_path / 'old.deb')
        run(*AS_ROOT, 'dpkg', '--install', package)
        assert config.read_text() == released
    finally:
        run(*AS_ROOT, 'dpkg', '--purge', 'counterfoil')
        run(*AS_ROOT, 'dpkg', '--install', package)
    assert '\nversion: 2\n' in config.read_text()


def test_the_service_user_owns_private_data(installed):
    data = pathlib.Path('/var/lib/counterfoil')
    assert (data.owner(), data.stat().st_mode & 0o777) == ('counterfoil', 0o700)
    run(*AS_ROOT, '/sbin/runuser', '-u', 'counterfoil', '--',
        '/usr/bin/counterfoil', 'config', 'check', '/etc/counterfoil/gate.yaml', cwd='/')


def test_units_are_valid_and_hardened(installed):
    run('systemd-analyze', 'verify', '--man=no', '--recursive-errors=no', *UNITS)
    run('systemd-analyze', 'security', '--offline=yes', '--threshold=20', UNITS[0])


def test_manuals_and_completion_are_included(package):
    files = run('dpkg-deb', '--contents', package)
    for name in 'man1/counterfoil.1.gz', 'man5/counterfoil.yaml.5.gz', 'completions/counterfoil', 'copyright':
        assert name in files


def test_links_in_the_installed_manual_work(package, tmp_path):
    run('dpkg-deb', '--extract', package, tmp_path)
    pages = list(tmp_path.glob('usr/share/doc/counterfoil/**/*.md'))
    links = [page.parent / path for page in pages for path in re.findall(r'\]\(([\w./-]+)[#)]', page.read_text())]
    assert len(links) > 100 and [link for link in links if not (link.exists() or link.is_symlink())] == []


def test_the_package_has_the_programs_version(package, installed):
    assert run('dpkg-deb', '--field', package, 'Version').strip() == run('/usr/bin/counterfoil', '-V').split()[1]


def test_the_maintainer_is_filled_in(package):
    assert re.fullmatch(r'[^@<]+ <[^@]+@[^@]+>\n', run('dpkg-deb', '--field', package, 'Maintainer'))
