"""A file without `undeclared`: the data listener has `keyed`, and intercepted traffic has `record`."""
import json

import pytest

from harness.gate import command
from harness.keyed_api import KeyedApi

PAYMENTS = {'payments': {'route': 'POST /v1/payments', 'unique': {'by': ['invoice_id']}}}


def file(url: str, upstream: dict | None = None, **more: object) -> str:
    return json.dumps({'version': 2, 'accounts': {'from': 'credential'}, 'actions': PAYMENTS,
                       'upstreams': {'default': {'url': url, **(upstream or {})}}, **more})


@pytest.mark.parametrize('setting, effects', [({}, 1), ({'undeclared': 'record'}, 2)])
def test_listener_sends_a_write_once_for_its_key(start_gate, upstream, setting, effects) -> None:
    gate, mark = start_gate(None, file(upstream.url, **setting)), upstream.mark()
    assert [gate.post('/v1/emails', 'welcome', json={}).status for _ in range(2)] == [201, 201]
    assert upstream.effects(since=mark) == effects
    assert {each.get('Idempotency-Key') for each in upstream.seen('/v1/emails', mark)} == {'welcome'}


def test_other_writes_arrive_as_they_do_directly(start_gate, upstream) -> None:
    gate, mark = start_gate(None, file(upstream.url, limits={'max_body': '1KiB'})), upstream.mark()
    for key, text in (None, 'a'), (None, 'a'), ('first', 'a'), ('second', 'a'), (None, 'a' * 2000):
        assert gate.post('/v1/emails', key, json={'text': text}).status == 201
    assert upstream.effects(since=mark) == 5


def test_upstream_still_recognises_a_write_that_was_only_recorded(start_gate) -> None:
    api = KeyedApi()
    key, data = {'downstream_key': 'Idempotency-Key', 'downstream_key_for': '1d'}, {}
    try:
        for setting in {'undeclared': 'record'}, {}:
            gate = start_gate(None, file(api.server.url, key, **setting), **data)
            assert gate.post('/pay', 'order-7', json={}).json() == {'id': 'obj_1'}
            gate.stop()
            data = {'data': gate.data}
        assert len(api.seen('order-7')) == 2 and len(api.effects) == 1
    finally:
        api.server.stop()


@pytest.mark.parametrize('is_served', [False, True], ids=['background', 'serve'])
def test_run_passes_each_write_to_the_api(start_gate, upstream, tmp_path, is_served) -> None:
    (config := tmp_path / 'run.yaml').write_text(file(upstream.url))
    data, mark = start_gate(None, config.read_text()).data if is_served else tmp_path / 'data', upstream.mark()
    try:
        done = command('run', *([] if is_served else ['--config', config]), '--data', data, '--',
                       'curl', '-sS', '-H', 'Idempotency-Key: welcome', '--json', '{}',
                       *2 * [f'{upstream.url}/v1/emails'])
    finally:
        if not is_served:
            command('stop', '--data', data)
    assert done.returncode == 0 and upstream.effects(since=mark) == 2, done.stderr
    assert 'POST /v1/emails' in done.stderr  # the report shows that it was intercepted
