"""A run prints the messages that docs/guide/troubleshooting.md quotes, and the page's fixes work."""
import json
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from harness.gate import BINARY, ROOT, command
from harness.walk import OPERATION, shell

GUIDE = (ROOT / 'docs/guide/troubleshooting.md').read_text()
# These would lead to the developer's own gateway or proxy.
PERSONAL = ('COUNTERFOIL_DATA', 'COUNTERFOIL_KEY', 'HTTP_PROXY', 'http_proxy', 'ALL_PROXY', 'all_proxy')


@pytest.fixture
def pay(sandbox: Any, tmp_path: Path, monkeypatch: Any) -> Iterator[Callable[..., str]]:
    """Pays one invoice under `counterfoil run`, and returns all that the run prints."""
    def run(amount: int = 4900, token: str = 'first', folder: str = '.') -> str:
        body = json.dumps({'invoice_id': 'INV-1', 'amount': amount, 'currency': 'EUR'})
        return shell(f"mkdir -p {folder} && cd {folder} && counterfoil run -- curl -sS {sandbox.url}/v1/payments "
                     f"-H 'Authorization: Bearer {token}' --json '{body}' 2>&1", tmp_path)

    (tmp_path / 'counterfoil').symlink_to(BINARY.resolve())
    (tmp_path / 'counterfoil.yaml').write_text(json.dumps({
        'version': 2, 'upstreams': {'default': {'url': sandbox.url}},
        'actions': {'payments': {'route': 'POST /v1/payments', 'unique': {'by': ['invoice_id']}}}}))
    monkeypatch.setenv('HOME', str(tmp_path))
    for name in (*PERSONAL, 'XDG_STATE_HOME'):
        monkeypatch.delenv(name, raising=False)
    yield run
    for token in tmp_path.rglob('admin-token'):
        command('stop', '--data', token.parent)


def assert_quoted(message: str, output: str) -> None:
    assert f'`{message}`' in GUIDE and message in output, output


def test_a_run_without_the_file_protects_nothing(pay: Any) -> None:
    assert_quoted('no request was intercepted', pay(folder='logs'))


def test_a_corrected_payment_is_sent_once_its_business_key_is_free(pay: Any, sandbox: Any, tmp_path: Path) -> None:
    assert '"pay_1"' in pay()
    assert_quoted('other-caller', pay(token='renewed'))
    refusal = pay(490)
    assert_quoted('request-differs', refusal)
    [script] = re.findall(r'^```sh\n(.*?)^```', GUIDE, re.M | re.S)
    shell(OPERATION.sub(OPERATION.findall(refusal)[0], script), tmp_path)
    assert '"pay_2"' in pay(490)
    assert sorted(payment['amount'] for payment in sandbox.list('/v1/payments')) == [490, 4900]
