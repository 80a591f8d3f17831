"""The commands of docs/guide/recovery.md, and what it says that a search finds."""
import functools
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from harness.gate import BINARY, ROOT, command
from harness.waiting import eventually
from harness.walk import OPERATION, section, shell, walk

GUIDE = (ROOT / 'docs/guide/recovery.md').read_text()
SEARCHABLE = {'fields': {'invoice_id': {'type': 'string', 'searchable': True}}, 'unknown_fields': 'keep',
              'response': {'reference': '/id'}}


@pytest.fixture
def serve(start_gate: Any, tmp_path: Path, monkeypatch: Any) -> Callable[[str], Any]:
    """serve(file): a gateway that the commands in tmp_path find."""
    (tmp_path / 'counterfoil').symlink_to(BINARY.resolve())
    for name in ('COUNTERFOIL_DATA', 'COUNTERFOIL_KEY'):
        monkeypatch.delenv(name, raising=False)
    return functools.partial(start_gate, None, data=tmp_path / 'counterfoil-data')


def test_the_practice_incident(serve: Any, sandbox: Any, tmp_path: Path) -> None:
    # Also shows that the supplied response opens the budget, and that --did-not sends a queued write at once.
    def localised(text: str) -> str:
        return text.replace(':9000', f':{sandbox.port}').replace(':8080', f':{gate.port}')

    def invoices() -> list[str]:
        return sorted(payment['invoice_id'] for payment in sandbox.list('/v1/payments'))

    gate = serve((ROOT / 'examples/recovery.yaml').read_text().replace(':9000', f':{sandbox.port}'))
    assert walk(GUIDE, localised, tmp_path) == 3
    sandbox.fault('reset')
    statuses = shell(localised('for n in 8 9; do sh pay.sh 127.0.0.1:8080 INV-$n; done'), tmp_path)
    assert statuses.split() == ['504', '503']
    locks, release = re.findall('`(counterfoil op .*?)`', section(GUIDE, 'Releasing a blocked lock'))
    shell(release.replace('OPERATION', OPERATION.search(shell(locks, tmp_path))[0]), tmp_path)
    eventually(lambda: invoices() == ['INV-7', 'INV-7', 'INV-9'])
    refund = gate.post('/v1/refunds', 'double', json={'payment_id': 'pay_2', 'amount': 4900, 'currency': 'USD'},
                       headers={'Counterfoil-Key': (tmp_path / 'bot.key').read_text().strip()})
    assert refund.status == 201
    shell('counterfoil op resolve --action payments.create --business-key INV-8 --did-not --yes --why unpaid', tmp_path)
    eventually(lambda: invoices() == ['INV-7', 'INV-7', 'INV-8', 'INV-9'])


@pytest.fixture
def pay_twice(serve: Any, sandbox: Any) -> Callable[..., None]:
    """Retries INV-1 with its idempotency key, INV-2 with a new one, and INV-3 after a lost response."""
    def pay(**rules: Any) -> None:
        gate = serve(yaml.safe_dump({
            'version': 2, 'upstreams': {'default': {'url': sandbox.url}}, 'audit': {'checkpoint_interval': '100ms'},
            'actions': {'payments.create': {'route': 'POST /v1/payments', **rules}}}))
        headers = {'Counterfoil-Key': gate.key('acme', 'bot')['key']}
        for invoice, letter in zip('112233', 'aabcdd'):
            gate.post('/v1/payments', f'key-{letter}',
                      json={'invoice_id': f'INV-{invoice}', 'amount': 4900, 'currency': 'USD'},
                      headers=headers | ({'Sandbox-Fault': 'drop'} if invoice == '3' else {}))
    return pay


def explain(folder: Path, *arguments: str) -> Any:
    return command('op', 'explain', *arguments, '--data', folder / 'counterfoil-data')


def test_explain_agrees_with_the_upstream(pay_twice: Any, sandbox: Any, tmp_path: Path) -> None:
    pay_twice(**SEARCHABLE)
    assert sandbox.effects()['keys'] == {'key-a': 1, 'key-b': 1, 'key-c': 1, 'key-d': 1}
    once, twice, unknown = (explain(tmp_path, f'INV-{number}').stdout for number in '123')
    assert once.startswith('1 operation, 1 completed: forwarded 1 time, replayed 1 time.')
    assert twice.startswith('The same request was executed twice.\n2 operations, 2 completed: forwarded 2 times')
    assert '1 with an unknown outcome: forwarded 1 time' in unknown and '(client got an error)' in unknown
    assert 'all 3 entries are in the log' in shell(
        'counterfoil op explain INV-1 --proof proof.json >/dev/null && counterfoil audit verify --proof proof.json '
        '--vkey "$(cat counterfoil-data/keys/audit.vkey)"', tmp_path)


def test_a_search_by_key_does_not_claim_to_be_complete(pay_twice: Any, tmp_path: Path) -> None:
    # Shows that each search which finds only one of INV-2's two payments says so, and a search by invoice does not.
    pay_twice(**SEARCHABLE)
    assert [query for query in ('key-b', 'pay_3', 'INV-1', 'INV-2')
            if 'misses a duplicate' in explain(tmp_path, query).stdout] == ['key-b', 'pay_3']


def test_without_a_declared_field(pay_twice: Any, tmp_path: Path) -> None:
    # Shows that invoice and payment IDs need no declaration, unless the response was lost.
    pay_twice()
    assert [query for query in ('key-a', 'INV-1', 'pay_1', 'INV-3')
            if explain(tmp_path, query).returncode == 0] == ['key-a', 'INV-1', 'pay_1']
    searched = explain(tmp_path, 'INV-2', '--responses').stdout
    assert 'executed twice' in searched and 'Searched 3 stored responses' in searched
    assert 'INV-3' in shell("counterfoil op show $(counterfoil op list --state unknown | grep -o '^op_[0-9A-Z]*')",
                            tmp_path)


def test_a_business_key_prevents_the_duplicate(pay_twice: Any, sandbox: Any) -> None:
    pay_twice(unique={'by': ['invoice_id']})
    assert sandbox.effects()['keys'] == {'key-a': 1, 'key-b': 1, 'key-d': 1}
