"""docs/guide/charged-twice.md against the program, in a directory that has nothing else."""
import pytest
import yaml

from harness.gate import BINARY, ROOT, command
from harness.walk import blocks, section, shell, walk

GUIDE = (ROOT / 'docs' / 'guide' / 'charged-twice.md').read_text()
PAYMENTS = section(GUIDE, 'Set up an example')


@pytest.fixture
def config(sandbox):
    """The page's configuration, with checkpoints that do not keep the proof waiting."""
    [(_, text)] = blocks(GUIDE, 'config')
    return {**yaml.safe_load(text.replace(':9000', f':{sandbox.port}')), 'audit': {'checkpoint_interval': '100ms'}}


@pytest.fixture
def serve(start_gate, tmp_path, monkeypatch):
    """serve(config): starts the gateway, and returns the function that points a command at it."""
    (tmp_path / 'counterfoil').symlink_to(BINARY.resolve())
    for name in ('COUNTERFOIL_DATA', 'COUNTERFOIL_KEY'):
        monkeypatch.delenv(name, raising=False)

    def start(config):
        gate = start_gate(None, yaml.safe_dump(config), data=tmp_path / 'counterfoil-data')
        return lambda text: text.replace(':8080', f':{gate.port}')
    return start


def found(folder, *queries):
    """The queries for which `op explain` finds an operation."""
    return [query for query in queries
            if command('op', 'explain', query, '--data', folder / 'counterfoil-data').returncode == 0]


def test_the_commands(serve, config, sandbox, tmp_path):
    # Shows that the commands print what is shown, and that the sandbox agrees with each answer.
    assert walk(GUIDE, serve(config), tmp_path) == 6
    assert found(tmp_path, 'key-a', 'pay_1') == ['key-a', 'pay_1']
    assert sandbox.effects()['keys'] == {'key-a': 1, 'key-b': 1, 'key-c': 1, 'key-d': 1}
    assert sandbox.kinds()['payments'] == 4


def test_without_a_declared_field(serve, config, sandbox, tmp_path):
    # Shows that invoice and payment IDs need no declaration, unless the response was lost.
    config['actions'] = {'payments.create': {'route': 'POST /v1/payments'}}
    assert walk(PAYMENTS + section(GUIDE, 'Without a declared field'), serve(config), tmp_path) == 2
    assert found(tmp_path, 'key-a', 'INV-1', 'pay_1', 'INV-3') == ['key-a', 'INV-1', 'pay_1']
    assert 'INV-3' in shell("counterfoil op show $(counterfoil op list --state unknown | grep -o '^op_[0-9A-Z]*')",
                            tmp_path)
    assert sandbox.kinds()['payments'] == 4


def test_a_search_by_key_does_not_claim_to_be_complete(serve, config, tmp_path):
    # Shows that each search which finds only one of INV-2's two payments says so, and a search by invoice does not.
    assert walk(PAYMENTS, serve(config), tmp_path) == 1
    warned = [query for query in ('key-b', 'pay_3', 'INV-1', 'INV-2')
              if 'misses a duplicate' in shell(f'counterfoil op explain {query}', tmp_path)]
    assert warned == ['key-b', 'pay_3']
    assert '(client got an error)' in shell('counterfoil op explain INV-3', tmp_path)


def test_the_advised_business_key(serve, config, sandbox, tmp_path):
    # Shows that the line which the page advises prevents the duplicate.
    [advice] = [code for code in section(GUIDE, 'Yes, twice').split('`') if code.startswith('unique:')]
    config['actions']['payments.create'].update(yaml.safe_load(advice))
    assert walk(PAYMENTS, serve(config), tmp_path) == 1
    assert sandbox.effects()['keys'] == {'key-a': 1, 'key-b': 1, 'key-d': 1}
