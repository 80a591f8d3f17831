"""A damaged vault.json stops the gateway with an error that names the file."""
import json

import pytest

from harness.postgres import ON_POSTGRES


@pytest.mark.skipif(ON_POSTGRES, reason='the vault is kept in the database')
def test_each_misspelt_member_is_reported(start_gate, upstream, path, token):
    # Shows that no missing member crashes the gateway, and that the repaired file opens the stored response.
    gate = start_gate(upstream)
    assert gate.post(path, token).outcome == 'created'
    gate.stop()
    file = gate.data / 'keys' / 'vault.json'
    text = file.read_text()
    vault = json.loads(text)
    for name in [*vault, *vault['master'], *vault['keys'][0]]:
        file.write_text(text.replace(f'"{name}"', f'"{name}x"'))
        since = len(gate.log)
        assert gate.launch().wait_exit() > 0, name
        assert 'vault.json' in ''.join(gate.log[since:]), name
    file.write_text(text)
    assert gate.restart().post(path, token).outcome == 'replayed'
    assert upstream.effects(path) == 1
