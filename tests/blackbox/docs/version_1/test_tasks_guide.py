"""docs/version-1/tasks.md against the program."""
from harness.gate import BINARY, ROOT, command
from harness.walk import section, walk


def test_the_commands(sandbox, tmp_path, monkeypatch):
    # Shows that the commands print what is shown, and that two runs make one ticket.
    (tmp_path / 'counterfoil').symlink_to(BINARY.resolve())
    monkeypatch.setenv('HOME', str(tmp_path))
    for name in ('COUNTERFOIL_DATA', 'COUNTERFOIL_KEY', 'HTTP_PROXY', 'http_proxy', 'ALL_PROXY', 'all_proxy'):
        monkeypatch.delenv(name, raising=False)
    guide = (ROOT / 'docs' / 'version-1' / 'tasks.md').read_text().replace(':9000', f':{sandbox.port}')
    try:
        assert walk(section(guide, 'Restart a command'), str, tmp_path) == 2
    finally:
        command('stop', '--data', tmp_path / '.local/state/counterfoil/gate')
    assert sandbox.kinds()['tickets'] == 1
