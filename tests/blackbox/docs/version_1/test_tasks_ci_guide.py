"""The caching steps of docs/version-1/tasks.md. tests/cluster runs those for PostgreSQL."""
import pytest

from harness.gate import BINARY, ROOT, command
from harness.walk import section, walk


@pytest.mark.parametrize('options', ['', '--config agent.yaml'])
def test_restored_directory_resumes_the_task(sandbox, tmp_path, monkeypatch, options):
    (tmp_path / 'counterfoil').symlink_to(BINARY.resolve())
    (tmp_path / 'agent.yaml').write_text('repeat_window: 1m')
    monkeypatch.setenv('HOME', str(tmp_path))
    for name in ('COUNTERFOIL_DATA', 'COUNTERFOIL_KEY', 'HTTP_PROXY', 'http_proxy', 'ALL_PROXY', 'all_proxy'):
        monkeypatch.delenv(name, raising=False)
    guide = section((ROOT / 'docs' / 'version-1' / 'tasks.md').read_text(), 'Tasks in CI')
    guide = guide.replace(':9000', f':{sandbox.port}').replace('counterfoil run ', f'counterfoil run {options} ')
    try:
        assert walk(guide, str, tmp_path) == 1
    finally:
        for data in ('task-data', 'restored/task-data'):
            command('stop', '--data', tmp_path / data)
    assert sandbox.kinds()['tickets'] == 1
