"""`unique.hold` beyond the table: what it excludes, edits of the file, restarts and several gateways."""
import json
from pathlib import Path
from typing import Any

import pytest

from harness.gate import command

NO_HOLD = {'per': 'content', 'hold': '0s'}
SEARCH = {'get': '/find?op={operation}', 'found': {'status': 200}, 'absent': {'status': 404}}
MONEY = {'order': {'type': 'string', 'required': True},
         'amount': {'type': 'money', 'currency': 'EUR', 'required': True}}


def file(url: str, upstream: dict[str, Any] | None = None, name: str = 'mail', **action: Any) -> dict[str, Any]:
    route = {'route': 'POST /mail'} if name == 'mail' else {}
    return {'version': 2, 'undeclared': 'record', 'accounts': {'from': 'credential'},
            'upstreams': {'default': {'url': url, 'pause': False, **(upstream or {})}},
            'actions': {name: {**route, 'unique': NO_HOLD, **action}}}


def check(tmp_path: Path, **settings: Any) -> tuple[int, str]:
    (tmp_path / 'file').write_text(json.dumps(file('http://127.0.0.1:9', **settings)))
    checked = command('config', 'check', tmp_path / 'file')
    return checked.returncode, checked.stdout + checked.stderr


@pytest.mark.every_case
@pytest.mark.parametrize('error, settings', [
    ('requires per: content', {'unique': {'by': ['to'], 'hold': '0s'}}),
    ('requires per: content', {'unique': {'per': 'task', 'hold': '0s'}}),
    ('is longer than unique.for', {'unique': {'per': 'content', 'for': '1m', 'hold': '61s'}}),
    ('cannot be combined with probe', {'probe': SEARCH}),
    ('cannot be combined with lock', {'fields': MONEY, 'lock': {'on': ['order']}}),
    ('cannot be combined with budget', {'fields': MONEY, 'budget': {'of': 'order', 'spend': 'amount'}}),
    ('cannot be combined with job', {'job': {'state': '/status', 'completed': ['done'], 'failed': ['failed']}}),
    ('cannot be combined with dispatch: outbox', {'dispatch': 'outbox'}),
    ('cannot be combined with downstream_key', {'downstream_key': {'header': 'Idempotency-Key'}}),
    ("cannot be combined with the upstream's downstream_key", {'upstream': {'downstream_key': 'Idempotency-Key'}}),
    ("cannot be combined with the upstream's downstream_key", {'upstream': {'profile': 'stripe'}}),
    ('cannot be combined with probe', {'upstream': {'profile': 'github'}, 'name': 'comments.create'})])
def test_hold_excludes_other_settings(tmp_path: Path, error: str, settings: dict[str, Any]) -> None:
    status, output = check(tmp_path, **settings)
    assert status and f'unique.hold {error}' in output, output


@pytest.mark.every_case
@pytest.mark.parametrize('settings', [
    {}, {'unique': {'per': 'content', 'for': '1m', 'hold': '1m'}}, {'unique': {'per': 'content', 'hold': '90d'}},
    {'approval': {'when': 'always'}},
    {'upstream': {'profile': 'github'}, 'name': 'comments.create', 'probe': None, 'marker': None}])
def test_hold_loads(tmp_path: Path, settings: dict[str, Any]) -> None:
    status, output = check(tmp_path, **settings)
    assert not status, output
