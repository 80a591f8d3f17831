"""A write without an ID is resent only for its client, which may otherwise have made it again."""
import json
import pathlib
import subprocess
import uuid
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from harness.client import Connection, Response
from harness.gate import Gate, command
from harness.keyed_api import KeyedApi
from harness.run import Shell
from harness.upstream import Hold, Upstream, answer, held
from harness.waiting import eventually

from .finishing import LOST, Shop, file
from .test_will_send import BY_MARKER, KEY, MARKED, UNPROVEN

Rules = dict[str, Any]
Start = Callable[..., Shop]
BY_KEY: Rules = KEY | {'probe': None, 'unique': None}
SAME_MARKER: Rules = MARKED | {'rejects_repeat': 'same_marker', 'probe': UNPROVEN | {'give_up': '1s'}, 'unique': None}
KINDS: dict[str, Rules] = {
    'key': BY_KEY,
    'key-per-content': BY_KEY | {'unique': {'per': 'content'}},
    'key-as-business-key': BY_KEY | {'unique': {'by': ['header:Idempotency-Key']}},
    'same-marker': SAME_MARKER,
}
IN_BACKGROUND = {'downstream_key': {'only_on_retry': False}}


@pytest.fixture
def start(start_gate: Callable[..., Gate], upstream: Upstream, number: int) -> Start:
    def start_shop(rules: Rules, *plans: Any, **default: str) -> Shop:
        settings = file(upstream, {'write': rules}, tokens={'max_wait': '20s'})
        settings['upstreams']['default'] |= default
        shop = Shop(start_gate(upstream, json.dumps(settings)), upstream, number)
        shop.open_search()
        shop.plan('write', *plans)
        return shop
    return start_shop


def advice(response: Response) -> str:
    return str(response.json()['retry']['advice'])


@pytest.mark.every_case
@pytest.mark.parametrize('name', KINDS)
def test_lost_write_awaits_its_retry(start: Start, token: str, name: str) -> None:
    """A status query that waits is no retry."""
    shop = start(KINDS[name], LOST)
    first = shop.send(key=token)
    assert advice(first) == 'same_key' and 'will not send the write by itself' in first.json()['detail']
    status = shop.gate.get(f'/.counterfoil/operations/{first.operation}', headers=[
        ('Counterfoil-Key', shop.key), ('Authorization', 'Bearer old'), ('Prefer', 'wait=2')])
    shop.wait(first, due=None, needs_operator=True, will_send=None)
    assert (advice(status), shop.show(first)['next_action']['what'], shop.statuses) == ('same_key', 'retry', [LOST])
    assert (shop.send(key=token).status, len(shop.made)) == (201, 1)


@pytest.mark.parametrize('name', KINDS)
def test_resends_go_on_while_a_retry_waits(start: Start, token: str, name: str) -> None:
    shop = start(KINDS[name], 503, 503)
    shop.send(key=token)
    assert (shop.send(key=token).status, shop.statuses) == (201, [503, 503, 201])


def begin(shop: Shop, token: str) -> Connection:
    connection = shop.gate.connect()
    connection.send_request('POST', shop.path, [
        ('Counterfoil-Key', shop.key), ('Authorization', 'Bearer old'), ('Idempotency-Key', token),
        ('Content-Type', 'application/json')], json.dumps({'item': 'A', 'amount': 49, 'currency': 'EUR'}).encode())
    return connection


def test_retry_that_leaves_during_its_probe_is_not_resent(start: Start, upstream: Upstream, token: str) -> None:
    shop = start(SAME_MARKER | {'probe': UNPROVEN | {'every': '1h'}}, LOST)
    first = shop.send(key=token)
    upstream.always(f'/found/{shop.number}', held(hold := Hold(), answer(404, works=False)))
    with begin(shop, token):
        hold.wait_entered()
    for _ in range(12):  # until every worker has had a turn, and so has seen the close
        shop.gate.get('/.counterfoil/help')
    hold.release()
    shop.gate.wait_gauge('waiters', 0)
    assert (shop.show(first)['state'], shop.statuses) == ('unknown', [LOST])


def test_resends_end_when_the_retry_leaves(start: Start, token: str) -> None:
    shop = start(BY_KEY, 503, {'status': 503, 'hold': (hold := Hold())})
    first = shop.send(key=token)
    with begin(shop, token):
        hold.wait_entered()
    hold.release()
    shop.wait(first, state='unknown', due=None)
    assert shop.statuses == [503, 503]


def test_first_client_gets_what_the_probe_finds(start: Start, token: str) -> None:
    shop = start(KEY | MARKED | {'probe': BY_MARKER, 'unique': None}, {'status': LOST, 'works': True})
    assert (shop.send(key=token).status, len(shop.made)) == (200, 1)


def test_restart_resends_nothing(start: Start, token: str) -> None:
    shop = start(BY_KEY, {'status': LOST, 'hold': (hold := Hold())})
    with begin(shop, token):
        hold.wait_entered()
        shop.gate.kill9()
    hold.release()
    shop.gate.start()
    eventually(lambda: [(each['state'], each['due']) for each in
                        shop.gate.operator('/api/operations').json()['operations']] == [('unknown', None)])
    assert shop.statuses == [LOST]
    assert (shop.send(key=token).status, len(shop.made)) == (201, 1)


@pytest.mark.every_case
@pytest.mark.parametrize('rules, default', [
    (BY_KEY | IN_BACKGROUND, {'downstream_key': 'X-Key', 'downstream_key_for': '1d'}),
    (SAME_MARKER | IN_BACKGROUND, {}),
    (BY_KEY | {'unique': {'by': ['item']}}, {}),
], ids=['upstreams-key', 'same-marker', 'business-key'])
def test_file_can_ask_for_background_resends(start: Start, token: str, rules: Rules, default: dict[str, str]) -> None:
    shop = start(rules, LOST, **default)
    first = shop.send(key=token)
    shop.wait(first, state='completed')
    assert (first.get('Operation-Will-Send'), shop.statuses) == ('true', [LOST, 201])


def test_only_on_retry_needs_something_to_resend(tmp_path: pathlib.Path, upstream: Upstream) -> None:
    (path := tmp_path / 'gate.yaml').write_text(json.dumps(file(upstream, {'write': IN_BACKGROUND})))
    checked = command('config', 'check', '--config', path)
    assert checked.returncode and 'neither header nor field' in checked.stderr


@pytest.fixture
def api() -> Iterator[KeyedApi]:
    yield (started := KeyedApi())
    started.server.stop()


@pytest.mark.every_case
@pytest.mark.parametrize('source', ['option', 'file', 'file with only_on_retry'])
def test_job_that_runs_again_after_an_outage_pays_once(tmp_path: pathlib.Path, request: pytest.FixtureRequest,
                                                       api: KeyedApi, source: str) -> None:
    """Each run draws a new idempotency key. The last file accepts the second payment."""
    request.addfinalizer((shell := Shell(tmp_path)).stop)
    actions = {'payouts.create': IN_BACKGROUND} if 'only_on_retry' in source else {}
    options = (('--profile', f'stripe={api.server.url}') if source == 'option' else
               shell.declare(upstreams={'default': {'url': api.server.url, 'profile': 'stripe'}}, actions=actions))

    def job() -> subprocess.CompletedProcess[str]:
        return shell.under(options, ('curl', '-s', '-H', f'Idempotency-Key: {uuid.uuid4()}', '-d',
                                     'amount=4900&currency=eur', f'{api.server.url}/v1/payouts'))

    api.fail('', 503)
    assert ('will send it' in ' '.join(job().stderr.split())) == bool(actions)
    job()
    eventually(lambda: not any(each['due'] for each in shell.ask('op', 'list')['operations']))
    assert len(api.effects) == 1 + len(actions)
