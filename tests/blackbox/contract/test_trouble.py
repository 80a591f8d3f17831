"""Trouble is logged once with its next step, and shows in `status` until it is over."""
import json
from collections.abc import Callable
from typing import Any

import pytest

from harness.changes import reload
from harness.gate import Gate, command
from harness.upstream import Upstream

from .test_per_content import send, upstream  # noqa: F401

Start = Callable[..., Gate]
Json = dict[str, Any]


def file(server: Upstream, **action: Any) -> Json:
    return {'version': 2, 'undeclared': 'record', 'accounts': {'from': 'credential'},
            'upstreams': {'default': {'url': server.url, 'pause': False}},
            'actions': {'mail': {'route': 'POST /mail', 'unique': {'by': ['to']}, **action}}}


def status(gate: Gate) -> tuple[str, Json]:
    text, document = (command('status', '--data', gate.data, *options) for options in ([], ['--json']))
    assert (text.returncode, document.returncode) == (0, 0), text.stderr
    return text.stdout, json.loads(document.stdout)


def logged(gate: Gate, event: str) -> list[Json]:
    return [line for line in gate.log_lines() if line.get('event') == event]


def metrics(gate: Gate) -> list[str]:
    return gate.operator('/metrics').body.decode().splitlines()


@pytest.mark.every_case
@pytest.mark.parametrize('action, settings, cause', [
    ({'unique': {'by': ['text']}}, {}, 'config accept'), ({'uniqe': 1}, {}, 'uniqe'),
    ({}, {'threads': 7}, 'restart')], ids=['business key', 'invalid', 'restart-only'])
def test_refused_reload_shows_until_one_succeeds(start_gate: Start, upstream: Upstream,  # noqa: F811
                                                 action: Json, settings: Json, cause: str) -> None:
    gate = start_gate(config=file(upstream))
    assert send(gate).status == 201
    assert reload(gate, file(upstream, **action) | settings)
    text, document = status(gate)
    [refusal], [line] = document['refused_reloads'], logged(gate, 'reload-refused')
    assert cause in refusal['reason'] and refusal['reason'] in text and refusal['file'] in text
    assert 'reload again' in line['next'] and line['next'] in text and 'counterfoil_reload_refused 1' in metrics(gate)
    key = gate.key('acme', 'ann', 'approver')['key']
    scoped = gate.admin('/api/warnings', headers=[('Authorization', f'Bearer {key}')]).json()
    assert scoped['refused_reloads'] == [{'at': refusal['at'], 'file': None, 'reason': None}]
    assert not reload(gate, file(upstream))
    text, document = status(gate)
    assert 'Reload' not in text and 'refused_reloads' not in document
    assert 'counterfoil_reload_refused 0' in metrics(gate)
