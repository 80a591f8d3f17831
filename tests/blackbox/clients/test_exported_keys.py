"""resolve() for a key that token() handed to another HTTP client."""
import contextlib
import http.client

import pytest

from harness.ports import reserve
from harness.speakers import BINDINGS, PROGRAM
from harness.sweep import sweep

by_binding = pytest.mark.parametrize('speaker', sweep(BINDINGS, quick=BINDINGS[:1]), ids=repr)


def step_at(port, path, directory):
    return {'journal': str(directory / 'state' / 'journal.db'), 'method': 'POST', 'task': 'invoice', 'step': 'pay',
            'url': f'http://127.0.0.1:{port}{path}'}


def pay(port, path, key):
    with contextlib.closing(http.client.HTTPConnection('127.0.0.1', port)) as connection:
        connection.request('POST', path, '{"amount":1}', {'Idempotency-Key': key, 'Content-Type': 'application/json'})
        assert connection.getresponse().status == 201


@by_binding
def test_gateway_is_asked(gate, upstream, path, tmp_path, speaker):
    """Also with a new journal. The result is not stored, so another payload cannot get it."""
    step = step_at(gate.port, path, tmp_path)
    key = speaker.ask('token', **step)
    assert speaker.ask('resolve', **step)['outcome'] == 'unknown'
    pay(gate.port, path, key)
    for journal in (step['journal'], step['journal'] + '.new'):
        found = speaker.ask('resolve', **{**step, 'journal': journal})
        assert (found['outcome'], found['state'], found['status']) == ('replayed', 'done', 201) and found['body']
    assert speaker.ask('send', **step, json={'amount': 2})['outcome'] == 'conflict' and upstream.effects(path) == 1


@by_binding
def test_outcome_is_unknown_without_a_gateway(upstream, path, tmp_path, speaker):
    """Asking does not block the step."""
    for port in (reserve(), upstream.port):
        step = step_at(port, path, tmp_path)
        assert speaker.ask('resolve', **step)['outcome'] == 'not_sent'
        PROGRAM.ask('token', **step)
        assert speaker.ask('resolve', **step, wait=0)['outcome'] == 'unknown'
    assert speaker.ask('send', **step, json={})['outcome'] == 'created'
