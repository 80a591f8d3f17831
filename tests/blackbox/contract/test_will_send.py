"""Every view says the same about whether the gateway sends an unknown write, and that is what then happens."""
import dataclasses
import json

import pytest

from harness.clock import stored_seconds
from harness.mcp import is_alive, operation, text
from harness.rules import op, op_json
from harness.run import Shell
from harness.upstream import answer, drop
from harness.waiting import eventually

from .finishing import LOST, PROBE, Shop, file
from .test_pending_runs import Api, Job

KEY = {'downstream_key': {'header': 'X-Key', 'for': '1d'}}
SLOW, OUTBOX = PROBE | {'settle': '2m'}, {'dispatch': 'outbox'}
MARKED = {'marker': {'at': '/marker'}, 'fields': None}
BY_MARKER = PROBE | {'get': '/found/{case}?item={marker}'}
UNPROVEN = {name: value for name, value in BY_MARKER.items() if name not in ('absent', 'settle')}
WILL, WILL_NOT, DEPENDS = 'will', 'will not', 'depends on the probe'


@dataclasses.dataclass
class Kind:
    rules: dict
    sends: str
    is_relayed: bool = True  # the sender gets the upstream's own error
    attempts: int = 1  # before its sender is answered


KINDS = {
    'plain': Kind({'probe': None}, WILL_NOT),
    'probe': Kind({'probe': SLOW}, WILL_NOT),
    'hold': Kind({'probe': None, 'unique': {'per': 'content', 'hold': '10m'}}, WILL_NOT),
    'key': Kind(KEY | {'probe': None}, WILL),
    'key-without-unique': Kind(KEY | {'probe': None, 'unique': None}, WILL_NOT),
    'key-per-content': Kind(KEY | {'probe': None, 'unique': {'per': 'content'}}, WILL_NOT),
    'key-in-background': Kind({'downstream_key': KEY['downstream_key'] | {'only_on_retry': False}, 'probe': None,
                               'unique': None}, WILL),
    'key-and-probe': Kind(KEY | {'probe': SLOW}, WILL),
    'key-on-retry': Kind({'downstream_key': KEY['downstream_key'] | {'only_on_retry': True}, 'probe': None}, WILL_NOT),
    'key-too-short': Kind({'downstream_key': {'header': 'X-Key', 'for': '1m'}, 'timeout': '59500ms', 'probe': None},
                          WILL_NOT),
    'same-request': Kind(MARKED | {'rejects_repeat': 'same_request', 'probe': UNPROVEN}, WILL_NOT),
    'same-marker': Kind(MARKED | {'rejects_repeat': 'same_marker', 'probe': UNPROVEN}, WILL),
    'same-marker-and-proof': Kind(MARKED | {'rejects_repeat': 'same_marker', 'probe': BY_MARKER | {'settle': '2m'}},
                                  DEPENDS),
    'finish': Kind({'finish': '10m', 'probe': SLOW}, WILL, is_relayed=False),
    'outbox': Kind(OUTBOX | {'probe': None}, WILL_NOT),
    'outbox-and-key': Kind(OUTBOX | KEY | {'probe': None}, WILL, is_relayed=False, attempts=2),
    'outbox-and-probe': Kind(OUTBOX | {'probe': SLOW}, WILL, is_relayed=False),
}
# On PostgreSQL, the time that shows whether a write is sent would have to pass.
pytestmark = pytest.mark.skipif(stored_seconds(1) < 600, reason='it moves the stored clock')


@pytest.fixture
def leave_unknown(start_gate, upstream, number, clock, token):
    """Returns the shop, and a function that sends its write. Pause the clock for that, so that no resend follows."""
    def start(kind):
        settings = file(upstream, {'write': kind.rules}, tokens={'max_wait': '400ms'})
        shop = Shop(start_gate(upstream, json.dumps(settings), env=clock.env), upstream, number)
        shop.open_search()
        shop.plan('write', *[500] * kind.attempts)
        shop.retry = lambda: shop.send(key=token, headers=[('Prefer', 'wait=0')])
        return shop, lambda: shop.send(key=token)
    return start


def slowed(kind):
    """Its background probes wait for the test's clock."""
    probe = kind.rules['probe']
    return dataclasses.replace(kind, rules=kind.rules | {'probe': probe and probe | {'every': '20s'}})


@pytest.mark.every_case
@pytest.mark.parametrize('name', KINDS)
def test_views_agree_with_what_the_upstream_receives(leave_unknown, clock, name):
    kind = KINDS[name]
    will = kind.sends == WILL
    shop, send = leave_unknown(slowed(kind))
    with clock.paused():
        first = send()
        status = shop.gate.get(f'/.counterfoil/operations/{first.operation}',
                               headers=[('Counterfoil-Key', shop.key), ('Authorization', 'Bearer old')])
        refusal = shop.gate.post(f'/.counterfoil/operations/{first.operation}/cancel',
                                 headers=[('Counterfoil-Key', shop.key), ('Authorization', 'Bearer old')])
        views = {
            'response': first.get('Operation-Will-Send') == 'true',
            'status API': status.json().get('will_send', False),
            'console': shop.show(first).get('will_send', False),
            'list': shop.gate.operator('/api/operations').json()['operations'][0].get('will_send', False),
            'op show --json': op_json(shop.gate, 'show', first.operation).get('will_send', False),
            'op show': 'gateway will send it' in ' '.join(op(shop.gate, 'show', first.operation).stdout.split()),
        }
        assert views == dict.fromkeys(views, will) and shop.statuses == [500] * kind.attempts
        assert ('may still send it' in refusal.json().get('detail', '')) == (kind.sends != WILL_NOT)
    if kind.is_relayed and kind.rules.get('unique', True):
        assert (first.status, first.json()) == (500, {'id': f'{shop.number}-0', 'status': 500})
    if will:
        eventually(lambda: clock.advance(5) or shop.made)
    elif name == 'same-request':  # it is probed for a day
        probes = len(shop.events)
        eventually(lambda: clock.advance(5) or len(shop.events) > probes + 2)
    else:
        eventually(lambda: clock.advance(5) or shop.show(first)['due'] is None)
    assert shop.statuses == [500] * kind.attempts + [201] * will


@pytest.mark.parametrize('name', KINDS)
def test_held_retry_is_told_the_same(leave_unknown, clock, name):
    kind = KINDS[name]
    shop, send = leave_unknown(slowed(kind))
    shop.plan('write', *[LOST] * 9)
    with clock.paused():
        first, retry = send(), shop.retry()
    for response in first, retry:
        detail = response.json()['detail']
        assert (response.get('Operation-Will-Send') == 'true', 'the gateway will send it' in detail) == (
            kind.sends == WILL,) * 2, detail
    assert ('will not send the write by itself' in detail) == (kind.sends == WILL_NOT), detail


@pytest.mark.every_case
@pytest.mark.parametrize('name', KINDS)
def test_op_cancel_stops_exactly_those_that_may_be_sent(leave_unknown, clock, name):
    kind = KINDS[name]
    shop, send = leave_unknown(slowed(kind))
    with clock.paused():
        first = send()
        done = shop.operate('cancel', first)
    is_stopped = done.returncode == 0 or 'no longer send it' in ' '.join(done.stderr.split())
    assert (done.returncode, is_stopped) == (name != 'finish', kind.sends != WILL_NOT or name == 'outbox')
    assert not shop.show(first).get('will_send')
    events = len(shop.events)
    eventually(lambda: clock.advance(5) or shop.show(first)['due'] is None or len(shop.events) > events + 2)
    assert shop.statuses == [500] * kind.attempts
    if 'key' in name and name != 'key-too-short':
        eventually(lambda: shop.retry().status == 201)  # on a busy machine, the resend can outlast max_wait
        assert shop.statuses == [500] * kind.attempts + [201]


@pytest.mark.parametrize('name', ['plain', 'probe', 'key', 'key-and-probe', 'key-on-retry', 'outbox-and-probe'])
def test_runs_report_and_gateway_agree(tmp_path, request, name):
    """The background gateway stays exactly if it is going to send."""
    request.addfinalizer((api := Api()).stop)
    request.addfinalizer((shell := Shell(tmp_path)).stop)
    rules, will = KINDS[name].rules, KINDS[name].sends == WILL
    probe = rules['probe'] and rules['probe'] | {'get': '/found?id={id}', 'settle': '1ms' if 'outbox' in name else '2m'}
    rules = {key: value for key, value in (rules | {'probe': probe}).items() if value}
    (job := Job(shell, api)).configure('plain', **rules)
    report = ' '.join(job.leave_pending('plain').split())
    assert ('the gateway will send it' in report) == will, report
    pid = shell.gateway_pid()
    if will:
        api.recover()
    eventually(lambda: not is_alive(pid))
    assert api.made == will


@pytest.mark.parametrize('name, plan', [('key', 500), ('key', LOST), ('probe', LOST)])
def test_tool_call_is_told_the_same(tmp_path, request, upstream, number, clock, name, plan):
    request.addfinalizer((shell := Shell(tmp_path)).stop)
    shell.use(clock)
    upstream.always(f'/write/{number}', answer(plan) if plan else drop())
    options = shell.configure(**{key: value for key, value in file(upstream, {'write': KINDS[name].rules}).items()
                                 if key in ('version', 'upstreams', 'undeclared', 'actions')})
    client = shell.attach(*options)
    client.request('tools/list')
    with clock.paused():
        result = client.call('write', case=str(number), item='A', amount=49, currency='EUR')
    will, seconds = name == 'key', 5 if name == 'key' else 120
    assert result['isError'] and len(upstream.seen(f'/write/{number}')) == 1
    assert (operation(result).get('will_send', False), 'the gateway will send it' in text(result)) == (will, will)
    assert f' in {seconds} s' in text(result) and operation(result)['retry']['after'] == seconds
