"""`audit verify --config` compares the log with the file's anchors."""
import pathlib
import shutil
from collections.abc import Iterator

import pytest

from harness.drilled import User, command_of
from harness.witness import Anchor


@pytest.fixture
def anchor() -> Iterator[Anchor]:
    server = Anchor()
    yield server
    server.stop()


@pytest.mark.every_case
@pytest.mark.parametrize('kind', ['directory', 'URL'])
def test_older_copy_is_rolled_back(tmp_path: pathlib.Path, anchor: Anchor, kind: str) -> None:
    data, folder = tmp_path / 'counterfoil-data', tmp_path / 'anchor'
    folder.mkdir(0o700)
    with User(tmp_path) as user:
        user.configure({'unique': {'by': ['invoice']}}, audit={'anchors': [anchor.url if kind == 'URL' else 'anchor']})
        for invoice in 'ab':
            pays = command_of(f'''post /v1/payments '{{"invoice": "{invoice}"}}' ''')
            assert user.run('run', '--config', user.file, '--', *pays).returncode == 0
            assert user.run('stop', '--data', data).returncode == 0
            shutil.copytree(data / 'audit', tmp_path / invoice)

        def verify(*options: str) -> tuple[int, str]:
            key = (data / 'keys/audit.vkey').read_text().strip()
            ran = user.run('audit', 'verify', '--config', user.file, '--vkey', key, *options)
            return ran.returncode, ran.stdout.split()[0].rstrip(':')

        assert verify() == (0, 'ok')
        shutil.rmtree(data / 'audit')
        shutil.copytree(tmp_path / 'a', data / 'audit')
        assert verify() == verify('--since', 'a/checkpoint') == (1, 'rolled-back')
        anchor.files.clear()
        (folder / 'checkpoint').unlink(missing_ok=True)
        assert verify() == (2, 'missing-anchor') and verify('--since', 'a/checkpoint') == (0, 'ok')
