"""The commands in docs/guide/clients.md print the output shown."""
from harness.gate import BINARY, ROOT
from harness.walk import walk

GUIDES = ROOT / 'docs' / 'guide'


def test_the_walk_through(start_gate, sandbox, tmp_path, monkeypatch):
    # Shows that each command of docs/guide/clients.md prints what is shown.
    monkeypatch.setenv('COUNTERFOIL_JOURNAL', str(tmp_path / 'state' / 'journal.db'))
    (tmp_path / 'counterfoil').symlink_to(BINARY)
    gate = start_gate(None, (ROOT / 'examples' / 'callers.yaml').read_text().replace(':9000', f':{sandbox.port}'),
                      data=tmp_path / 'counterfoil-data')

    def localised(text):
        return text.replace('127.0.0.1:8080', f'127.0.0.1:{gate.port}')
    document = localised((GUIDES / 'clients.md').read_text().partition('## From Python')[0])
    assert walk(document, localised, tmp_path) == 1
    assert sandbox.kinds()['tickets'] == 1
