"""docs/version-1/upgrade.md against the program. tests/blackbox/upgrade has the data of release 0.6.0."""
from harness.gate import BINARY, ROOT, command
from harness.walk import walk


def test_both_ways_keep_the_stored_writes(sandbox, tmp_path, monkeypatch):
    # Shows that the commands print what is shown, and that each of the four invoices is paid once.
    (tmp_path / 'counterfoil').symlink_to(BINARY.resolve())
    monkeypatch.setenv('HOME', str(tmp_path))
    for name in ('COUNTERFOIL_DATA', 'COUNTERFOIL_KEY', 'HTTP_PROXY', 'http_proxy', 'ALL_PROXY', 'all_proxy'):
        monkeypatch.delenv(name, raising=False)
    guide = (ROOT / 'docs/version-1/upgrade.md').read_text().replace(':9000', f':{sandbox.port}')
    try:
        assert walk(guide, str, tmp_path) == 8
    finally:
        for data in ('counterfoil-data', '.local/state/counterfoil/gate'):
            command('stop', '--data', tmp_path / data)
    assert sandbox.kinds()['payments'] == 4
