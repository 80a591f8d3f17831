"""During a tool call, a profile without markers protects its writes per content, by the API's idempotency key."""
import json
import pathlib
from collections.abc import Iterator
from typing import Any

import pytest

from harness.clock import Clock
from harness.fault import IS_STATIC
from harness.forge import JSON, Fault
from harness.gate import BINARY
from harness.mcp import Client, text
from harness.postgres import ON_POSTGRES
from harness.run import Shell
from harness.upstream import Exchange, Upstream, answer, behaviour, drop
from harness.waiting import eventually

from .test_server_http import start
from .test_server_profile import TOOL, is_refusal

# The path of a write, and the header of its key. Square's key is in the body.
APIS = {'adyen': ('/v71/payments', 'Idempotency-Key'), 'paypal': ('/v2/checkout/orders', 'PayPal-Request-Id'),
        'resend': ('/emails', 'Idempotency-Key'), 'square': ('/v2/payments', ''),
        'stripe': ('/v1/payouts', 'Idempotency-Key'), 'zendesk': ('/api/v2/tickets', 'Idempotency-Key')}
PAYMENT = {'amount': 4900, 'currency': 'eur'}
moves_clock = pytest.mark.skipif(ON_POSTGRES or IS_STATIC, reason='it moves the clock')


class Api:
    """Makes one write for each idempotency key. Each of `faults` answers one request, and `works` makes its write."""

    def __init__(self, upstream: Upstream, profile: str) -> None:
        path, self.header = APIS[profile]
        self.url, self.profile = upstream.url + path, f'{profile}={upstream.url.removeprefix("http://")}'
        self.writes: dict[object, int] = {}
        self.faults: list[Fault] = []
        upstream.always(path, behaviour(lambda exchange: self.serve(exchange)))

    def serve(self, exchange: Exchange) -> object:
        request = exchange.request
        key = (request.get(self.header) if self.header else request.json().get('idempotency_key')) or object()
        fault = self.faults.pop(0) if self.faults else None
        if getattr(fault, 'works', True):
            self.writes.setdefault(key, len(self.writes) + 1)
        return (fault or answer(200, JSON, json.dumps({'id': self.writes[key]}).encode()))(exchange)

    def step(self, key: str) -> dict[str, Any]:
        if self.header:
            return {'url': self.url, 'json': PAYMENT, 'headers': {self.header: key}}
        return {'url': self.url, 'json': {**PAYMENT, 'idempotency_key': key}}

    def pay(self, client: Client, is_keyed: bool = False) -> Any:
        step = self.step('{uuid}') if is_keyed else {'url': self.url, 'json': PAYMENT}
        return client.call('create_issue', steps=[step])


@pytest.fixture
def shell(tmp_path: pathlib.Path) -> Iterator[Shell]:
    shell = Shell(tmp_path)
    yield shell
    shell.stop()


def connect(shell: Shell, api: Api, **settings: Any) -> Client:
    file = shell.declare(mcp_servers={'git': {'profile': api.profile}}, **settings)
    return start(shell, ('mcp', *file, '--name', 'git', '--installed', '--wrap', '--'))


@pytest.mark.parametrize('profile', APIS)
@pytest.mark.parametrize('is_keyed', [False, True], ids=['no key', 'new keys'])
@pytest.mark.parametrize('fault', [drop(), answer(502, works=False)], ids=['made', 'not made'])
def test_retry_has_the_first_key_and_a_later_call_another(shell: Shell, upstream: Upstream, profile: str,
                                                          is_keyed: bool, fault: Fault) -> None:
    api = Api(upstream, profile)
    client = connect(shell, api)
    api.faults.append(fault)
    assert is_refusal(api.pay(client, is_keyed), 'outcome-unknown')
    assert json.loads(text(api.pay(client, is_keyed)))['id'] == len(api.writes) == 1
    assert json.loads(text(api.pay(client, is_keyed)))['id'] == len(api.writes) == 2


@pytest.mark.parametrize('way', ['protected tool', 'restart', 'run inside'])
def test_retry_has_the_first_key_however_the_server_is_wrapped(shell: Shell, upstream: Upstream, way: str) -> None:
    api = Api(upstream, 'resend')
    if way == 'run inside':
        file = shell.declare()
        client = start(shell, ('mcp', *file, '--wrap', '--', BINARY, 'run', *file, '--profile', api.profile, '--'))
    else:
        client = connect(shell, api, actions=TOOL)
    api.faults.append(drop())
    assert api.pay(client)['isError']
    if way == 'restart':
        client.close()
        shell.stop_gateway()
        client = connect(shell, api, actions=TOOL)
    assert not api.pay(client).get('isError') and len(api.writes) == 1


@pytest.mark.parametrize('profile', ['paypal', 'square', 'stripe'])
def test_keys_in_the_arguments_remain_two_writes(shell: Shell, upstream: Upstream, profile: str) -> None:
    api = Api(upstream, profile)
    client = connect(shell, api)
    api.faults.append(drop())
    for key in 'order-7', 'order-8', 'order-7':
        client.call('create_issue', steps=[api.step(key)])
    assert list(api.writes) == ['order-7', 'order-8']


@pytest.mark.every_case
@pytest.mark.parametrize('is_first_in_call', [True, False])
def test_key_that_the_server_repeats_stays_one_write(shell: Shell, upstream: Upstream, is_first_in_call: bool) -> None:
    api = Api(upstream, 'resend')
    client, step = connect(shell, api), api.step('{name}-7')
    api.faults.append(drop())
    if not is_first_in_call:
        run = shell.open(*shell.declare(mcp_servers={'git': {'profile': api.profile}}), '--profile', api.profile)
        run.curl(api.url, '--json', json.dumps(PAYMENT), '-HIdempotency-Key: shop-7', '-HAuthorization: token t',
                 '-HAccept:', '-HUser-Agent:')
    results = [client.call('create_issue', steps=[step]) for _ in range(4)]
    assert [json.loads(text(each))['id'] for each in results[1:]] == [1] * 3 and list(api.writes) == ['shop-7']


def test_equal_writes_of_one_call_are_both_made(shell: Shell, upstream: Upstream) -> None:
    api = Api(upstream, 'stripe')
    assert not connect(shell, api).call('create_issue', steps=[api.step('{uuid}')] * 2).get('isError')
    assert len(api.writes) == 2


@pytest.mark.every_case
@pytest.mark.parametrize('fault', [drop(), answer(502, works=False)], ids=['made', 'not made'])
def test_retry_for_a_second_write_does_not_repeat_the_first(shell: Shell, upstream: Upstream, fault: Fault) -> None:
    api = Api(upstream, 'stripe')
    client, steps = connect(shell, api), [api.step('{uuid}'), {**api.step('{uuid}'), 'json': {'amount': 1}}]
    api.faults += [answer(200, JSON, b'{"id": 1}'), fault]
    assert is_refusal(client.call('create_issue', steps=steps), 'outcome-unknown')
    assert not client.call('create_issue', steps=steps).get('isError') and len(api.writes) == 2
    assert not client.call('create_issue', steps=steps).get('isError') and len(api.writes) == 4


@moves_clock
@pytest.mark.every_case
@pytest.mark.parametrize('hours, writes', [(22, 1), (24, 2)])
def test_lost_result_waits_while_the_api_keeps_the_key(shell: Shell, upstream: Upstream, hours: int,
                                                       writes: int) -> None:
    shell.use(clock := Clock(shell.home))
    api = Api(upstream, 'resend')
    client = connect(shell, api, tokens={'retention': '7d'})
    client.result(call := client.begin('create_issue', steps=[api.step('{uuid}')]))
    client.send(method='notifications/cancelled', params={'requestId': call})
    client.close()
    shell.stop_gateway()
    clock.advance(3600 * hours)
    client = connect(shell, api, tokens={'retention': '7d'})
    assert not api.pay(client, is_keyed=True).get('isError') and len(api.writes) == writes
    assert not api.pay(client, is_keyed=True).get('isError') and len(api.writes) == writes + 1


@moves_clock
@pytest.mark.every_case
def test_retry_is_sent_anew_only_once_the_api_forgets_the_key(shell: Shell, upstream: Upstream) -> None:
    shell.use(clock := Clock(shell.home))
    api = Api(upstream, 'zendesk')
    client = connect(shell, api, mcp={'wait': '2s'})
    api.faults += [answer(502)] * 100

    def is_resent() -> bool:
        before = len(api.faults)
        assert is_refusal(api.pay(client), 'outcome-unknown') and len(api.writes) == 1
        return len(api.faults) < before

    for minutes in 0, 5, 90, 16:  # the profile allows 110
        eventually(is_resent)
        eventually(lambda: shell.ask('op', 'list', '--state', 'unknown')['operations'])
        clock.advance(60 * minutes)
    api.faults.clear()
    assert is_refusal(api.pay(client), 'possible-repeat') and len(api.writes) == 1
    assert not api.pay(client).get('isError') and len(api.writes) == 2


def test_run_sends_equal_writes_and_says_that_they_need_a_key(shell: Shell, upstream: Upstream) -> None:
    api = Api(upstream, 'zendesk')
    api.faults.append(drop())
    ran = shell.under((*shell.declare(), '--profile', api.profile),
                      ['curl', '-s', '--json', json.dumps(PAYMENT), api.url, api.url])
    assert 'zendesk writes need an idempotency key' in ran.stderr and len(api.writes) == 2
