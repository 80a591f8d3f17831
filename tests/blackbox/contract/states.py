"""A write in each state, and what happens next to it. No state changes while a test looks at it."""
import dataclasses
import json
from typing import Any, Callable, Iterator

import pytest

from harness.client import Response
from harness.gate import Gate
from harness.people import Person
from harness.upstream import Hold, Upstream, answer

from .finishing import LOST, PROBE, Shop, file

KEY = {'downstream_key': {'header': 'X-Key', 'for': '1d'}}
SLOW = PROBE | {'settle': '1h', 'every': '1h'}
APPROVAL = {'approval': {'when': 'always'}}
ACTIONS = {name: {'probe': None} | rules for name, rules in {
    'plain': {},
    'keyed': {'unique': None},
    'natural': {'unique': None, 'natural': True},
    'hold': {'unique': {'per': 'content', 'hold': '10m'}},
    'brief-hold': {'unique': {'per': 'content', 'hold': '0s'}},
    'content': {'unique': {'per': 'content'}},
    'header': {'unique': {'by': ['header:Idempotency-Key']}},
    'probe': {'probe': SLOW},
    'quick-probe': {'probe': PROBE},
    'key': KEY,
    'key-without-id': KEY | {'unique': None},
    'finish': {'probe': SLOW, 'finish': '2h'},
    'approved': APPROVAL,
    'approved-finish': APPROVAL | {'probe': SLOW, 'finish': '2h'},
    'outbox': {'dispatch': 'outbox', 'unique': None, 'client_mode': 'native'},
    'outbox-probe': {'dispatch': 'outbox', 'probe': SLOW},
    'job': {'job': {'state': '/status', 'completed': ['done'], 'every': '10m'}},
}.items()}
LATER = {'status': 500, 'headers': [('Retry-After', '600')]}
NO_WAIT = [('Prefer', 'wait=0')]
HELD = {'status': 201}


@pytest.fixture(autouse=True)
def hold() -> Iterator[None]:
    """The upstream answers HELD when the test has ended."""
    HELD['hold'] = Hold()
    yield
    HELD['hold'].release()


def settings(upstream: Upstream) -> str:
    return json.dumps(file(upstream, ACTIONS, tokens={'max_wait': '400ms'},
                           outbox={'first_pause': '10m', 'max_pause': '10m'}))


def approve(shop: Shop, first: Response) -> None:
    assert Person(shop.gate).approve(first.operation).status == 200


def deny(shop: Shop, first: Response) -> None:
    assert Person(shop.gate).deny(first.operation).status == 200


def decide(*words: str) -> Callable[[Shop, Response], None]:
    def run(shop: Shop, first: Response) -> None:
        shop.wait(first, state='unknown')
        shop.operate(words[0], first, *words[1:])
    return run


def retry(shop: Shop, first: Response) -> None:
    assert shop.send(key=f'key-{shop.number}', headers=NO_WAIT).operation != first.operation


@dataclasses.dataclass
class State:
    action: str
    plan: Any  # the upstream's reaction to the first attempt
    state: str
    step: str | None
    advice: str
    will_send: bool = False
    needs_operator: bool = False
    if_not_executed: str | None = None
    then: tuple[Callable[[Shop, Response], None], ...] = ()


def unknown(action: str, step: str, advice: str, plan: Any = LOST, **more: Any) -> State:
    return State(action, plan, 'unknown', step, advice, **{'needs_operator': True, 'if_not_executed': 'retry'} | more)


STATES = {
    'made': State('plain', 201, 'completed', None, 'stop'),
    'declined': State('keyed', 402, 'failed', None, 'new_key'),
    'made-despite-507': unknown('keyed', 'decide', 'human', {'status': 507, 'works': True}),
    'throttled': State('plain', 429, 'queued', 'retry', 'same_key'),
    'unapproved': State('approved', None, 'awaiting_approval', 'approve', 'wait'),
    'denied': State('approved', None, 'cancelled', None, 'human', then=(deny,)),
    'queued': State('outbox', 429, 'queued', 'send', 'wait', will_send=True),
    'in-flight': State('outbox', HELD, 'running', 'await_response', 'wait', will_send=True,
                       then=(lambda shop, first: HELD['hold'].wait_entered(),)),
    'queued-after-401': State('outbox', 401, 'queued', 'send', 'same_key', will_send=True, needs_operator=True),
    'failed-unheard': State('outbox', 402, 'failed', 'decide', 'new_key', needs_operator=True),
    'job': State('job', {'status': 202, 'works': False, 'headers': [('Location', '/job')]}, 'running', 'poll', 'wait',
                 if_not_executed='retry'),
    'lost': unknown('plain', 'decide', 'human'),
    'lost-natural': unknown('natural', 'retry', 'same_key'),
    'lost-with-hold': unknown('hold', 'retry', 'same_key'),
    'lost-with-probe': unknown('probe', 'probe', 'query', LATER),
    'lost-with-key': unknown('key', 'resend', 'query', LATER, will_send=True),
    'lost-without-id': unknown('key-without-id', 'retry', 'same_key'),
    'stopped': unknown('key', 'decide', 'human', LATER, then=(decide('cancel'),)),
    'finishing': unknown('finish', 'probe', 'query', LATER, will_send=True, needs_operator=False),
    'approved-and-lost': unknown('approved', 'decide', 'human', if_not_executed='send', then=(approve,)),
    'approved-and-finishing': unknown('approved-finish', 'probe', 'query', LATER, will_send=True, needs_operator=False,
                                      then=(approve,)),
    'outbox-and-lost': unknown('outbox-probe', 'probe', 'query', LATER, will_send=True, if_not_executed='send'),
    'not-executed': State('plain', LOST, 'queued', 'retry', 'same_key', then=(decide('resolve', '--did-not'),)),
    'found-absent': State('quick-probe', LOST, 'queued', 'retry', 'same_key'),
    'forbidden': State('plain', LOST, 'failed', None, 'human', then=(decide('resolve', '--did-not', '--no-retry'),)),
    'forbidden-keyed': State('keyed', LOST, 'failed', None, 'new_key',
                             then=(decide('resolve', '--did-not', '--no-retry'),)),
    'declined-by-content': State('content', 402, 'failed', None, 'new_key'),
}

# A later write has the key, so only the first one's ID leads to it.
FOLLOWED = {
    **{f'retried-{action}': State(action, 402, 'failed', None, 'stop', then=(retry,))
       for action in ('plain', 'content', 'header')},
    'repeated': State('brief-hold', LOST, 'unknown', 'none', 'stop', then=(retry,)),
}


def reach(gate: Gate, upstream: Upstream, number: int, wanted: State,
          make_shop: Callable[[Gate, Upstream, int], Shop] = Shop) -> tuple[Shop, Response]:
    """The write has the idempotency key `key-NUMBER`."""
    shop = make_shop(gate, upstream, number)
    upstream.always('/job', answer(404, works=False))
    shop.open_search()
    shop.plan(wanted.action, *[wanted.plan] * (wanted.plan is not None))
    first = shop.send(key=f'key-{number}', headers=NO_WAIT)
    for step in wanted.then:
        step(shop, first)
    shop.wait(first, state=wanted.state, epoch=int(wanted.plan is not None))
    return shop, first
