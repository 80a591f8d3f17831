"""`make install` and `make uninstall`, in temporary prefixes."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import pytest

from commands import run
from harness.gate import BINARY, ROOT

BUILD = pathlib.Path(BINARY).resolve().parent
MANUAL = 'share/doc/counterfoil'
MANIFEST = 'share/counterfoil/installed-files.txt'
# Without the variables of a make that runs these tests.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith(('MAKE', 'DESTDIR'))}


def make(*arguments, cwd=ROOT):
    return run('make', f'BUILD={os.path.relpath(BUILD, ROOT)}', *arguments, cwd=cwd, env=ENVIRONMENT)


def refusal(*command, **options):
    done = subprocess.run(command, capture_output=True, text=True, timeout=60, env=ENVIRONMENT, **options)
    assert done.returncode != 0
    return done.stderr


def files(directory):
    return {str(path.relative_to(directory)) for path in directory.rglob('*') if not path.is_dir()}


def create(directory, *names):
    for name in names:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(name)


def copy_sources(directory):
    """The parts of a source archive that installation reads. It has no build and no Git repository."""
    for name in run('git', 'ls-files', 'Makefile', 'LICENSE', ':(glob)*.md', 'docs', 'examples', 'tools',
                    cwd=ROOT).splitlines():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, directory / name)
    return directory


@pytest.fixture(scope='module')
def prefix(tmp_path_factory):
    """An installation that no test changes. The build is configured for this prefix until the tests end."""
    options = json.loads(run('meson', 'introspect', '--buildoptions', BUILD))
    [before] = [option['value'] for option in options if option['name'] == 'prefix']
    path = tmp_path_factory.mktemp('install') / 'my programs'
    try:
        make('install', f'prefix={path}')
        yield path
    finally:
        run('meson', 'configure', BUILD, f'-Dprefix={before}')
        make('build')


@pytest.fixture
def staged(prefix, tmp_path):
    """Where that prefix is with DESTDIR=tmp_path/stage."""
    return tmp_path / 'stage' / prefix.relative_to('/')


def test_every_cited_page_is_installed(prefix):
    # Shows that the paths in the installed program and man pages exist below the manual's directory.
    texts = [path.read_bytes().replace(b'\\-', b'-')
             for path in [prefix / 'bin/counterfoil', *prefix.glob('share/man/*/*')]]
    cited = {path.decode() for text in texts
             for path in re.findall(rb'(?<!\w/)(?:docs|examples)/[\w/-]+\.[a-z]+', text)}
    assert {'docs/guide/drill.md', 'docs/guide/actions.md', 'docs/reference/contract.md'} < cited
    assert cited - files(prefix / MANUAL) == set()


def test_links_in_the_installed_manual_work(prefix):
    links = [page.parent / path for page in (prefix / MANUAL).rglob('*.md')
             for path in re.findall(r'\]\(([\w./-]+)[#)]', page.read_text())]
    assert len(links) > 100 and [link for link in links if not link.exists()] == []
    assert os.access(prefix / MANUAL / 'examples/probes/ntfy.sh', os.X_OK)


@pytest.mark.parametrize('source', ['archive', 'checkout'])
def test_leftovers_are_not_installed(source, prefix, staged, tmp_path):
    # Shows that what the examples leave behind, above all a data directory with its keys, stays in the sources.
    sources = copy_sources(tmp_path / 'sources')
    if source == 'checkout':
        run('git', 'init', cwd=sources)
        run('git', 'add', '.', cwd=sources)
        create(sources, 'docs/notes.md')
    create(sources / 'examples', 'support-agent/node_modules/ai/README.md', 'support-agent/package-lock.json',
           'sql/__pycache__/orders.pyc', 'drill/state/keys/vault', 'drill/state/gate.json', 'compose/.env')
    run(sources / 'tools/install', 'add', prefix, BUILD, env={**ENVIRONMENT, 'DESTDIR': str(tmp_path / 'stage')})
    assert files(staged) == files(prefix)


def test_uninstall_removes_only_its_own_files(prefix, staged, tmp_path):
    # Shows that a checkout without a build removes one of two installations, and leaves every other file.
    others = {'bin/other', 'share/man/man1/other.1', 'state/counterfoil/gate/counterfoil.db',
              'share/counterfoil/bin/counterfoil', f'{MANUAL}/examples/mine.yaml', 'etc/counterfoil/gate.yaml'}
    create(staged, *others)
    make('install', f'prefix={prefix}', f'DESTDIR={os.path.relpath(tmp_path / "stage", ROOT)}')
    assert files(staged) == files(prefix) | others
    (staged / 'include/counterfoil.h').unlink()
    make('uninstall', f'prefix={prefix}/', 'DESTDIR=../stage', cwd=copy_sources(tmp_path / 'clone'))
    assert files(staged) == others
    assert not (staged / MANUAL / 'docs').exists() and (staged / 'include').is_dir()
    run(prefix / 'bin/counterfoil', '--version')


@pytest.mark.parametrize('has_manifest', [False, True])
def test_an_upgrade_removes_the_files_of_the_earlier_release(has_manifest, prefix, staged, tmp_path):
    # Shows that no old library or page remains, also of a release that wrote no manifest.
    [library] = [name for name in files(prefix) if name.endswith('libcounterfoil.so.0')]
    earlier = ['bin/counterfoil', f'{library}.8.0', *[f'{MANUAL}/docs/old/page.md'] * has_manifest]
    create(staged, *earlier)
    (staged / library).symlink_to('libcounterfoil.so.0.8.0')
    where = f'prefix={prefix}', f'DESTDIR={tmp_path / "stage"}'
    if has_manifest:
        create(staged, MANIFEST)
        (staged / MANIFEST).write_text(''.join(f'{name}\n' for name in [*earlier, library]))
    else:
        assert 'run make install with this prefix first' in refusal('make', 'uninstall', *where, cwd=ROOT)
    make('install', *where)
    assert files(staged) == files(prefix)
    make('uninstall', *where)
    assert files(staged) == set() and list(staged.rglob('counterfoil')) == []


def test_uninstall_refuses_a_prefix_without_an_installation(tmp_path):
    assert f'nothing is installed in {tmp_path}/none' in refusal('make', 'uninstall', f'prefix={tmp_path}/none',
                                                                 cwd=ROOT)
    assert list(tmp_path.iterdir()) == []


def test_uninstall_removes_nothing_unless_it_can_remove_everything(prefix):
    # Root can write anywhere, so it runs the script as another user, who cannot enter tmp_path.
    user = 65534 if os.geteuid() == 0 else None
    with tempfile.TemporaryDirectory() as directory:
        script = shutil.copy(ROOT / 'tools/install', directory)
        copy = shutil.copytree(prefix, pathlib.Path(directory, 'prefix'), symlinks=True)
        run('chmod', '-R', 'a+rwX', directory)
        (copy / 'share/man/man5').chmod(0o555)
        assert 'share/man/man5 is not writable' in refusal(script, 'remove', copy, user=user, cwd=directory)
        assert files(copy) == files(prefix)
