"""The cases of ../test_unique.py that only version 1 has."""
import pytest

from harness.client import assert_problem
from harness.rules import resolve, ruled
from harness.upstream import answer, drop
from harness.waiting import eventually

from .. import test_unique
from ..test_unique import BY, FIELDS, assert_reused, open_ticket

tickets = test_unique.tickets


@pytest.fixture(scope='module')
def config_of_file(upstream):
    return ruled(upstream, {'tickets.create': {'route': 'POST /v1/tickets/{book}', 'fields': FIELDS, 'unique': BY}})


def test_a_duplicate_with_other_fields_is_logged(gate, tickets, token, account):
    # Shows that only the request whose content was not executed is marked.
    *_, last = [open_ticket(gate, tickets, f'{token}-{n}', account, number=amount)
                for n, amount in enumerate((49, 49, 490))]
    eventually(lambda: sorted(line.get('other_fields', False) for line in gate.log_lines()
                              if line.get('operation') == last.operation) == [False, False, True])


def test_nothing_is_kept_of_the_second_token(gate, upstream, tickets, token, account):
    # Shows that the token of a reuse stays free for something else.
    first = open_ticket(gate, tickets, token, account)
    assert_reused(open_ticket(gate, tickets, token + '-2', account), first)
    listed = gate.get(f'/.counterfoil/operations?token={token}-2', account=account).json()
    assert listed['operations'] == []
    assert open_ticket(gate, tickets, token + '-2', account, 'evt-9').outcome == 'created'
    assert upstream.effects(tickets) == 2


def test_the_identity_alone_counts(gate, upstream, tickets, token, account):
    # Shows that the rest of the command need not agree: another title is the same ticket.
    first = open_ticket(gate, tickets, token, account, title='Valve sticks')
    assert first.outcome == 'created'
    assert_reused(open_ticket(gate, tickets, token + '-2', account, title='VALVE STICKS!'), first)
    assert open_ticket(gate, tickets, token + '-3', account, 'evt-2').outcome == 'created'
    assert upstream.effects(tickets) == 2


def test_unknown_holds_it(gate, upstream, tickets, token, account):
    # Shows that while nobody knows what became of the first, a second token is told just that.
    upstream.plan(tickets, drop())
    first = open_ticket(gate, tickets, token, account)
    for n in range(2):
        second = open_ticket(gate, tickets, f'{token}-{n}', account)
        assert_problem(second, 409, 'outcome-unknown')
        assert second.operation == first.operation
    assert upstream.effects(tickets) == 1
    resolve(gate, first.operation, 'did-not', '--no-retry')
    assert open_ticket(gate, tickets, token + '-9', account).outcome == 'created'


def test_what_was_not_sent_gives_way_to_another_wording(gate, upstream, tickets, token, account):
    # Shows that one which was not sent, and which only its own caller would send, does not keep off
    # for ever whoever comes with other words: those are sent, once, and the first is told so.
    upstream.plan(tickets, answer(429, works=False))
    first = open_ticket(gate, tickets, token, account, title='Disk full')
    assert first.state == 'queued'
    second = open_ticket(gate, tickets, token + '-2', account, title='The disk is full')
    assert (second.outcome, second.status) == ('created', 201), second
    again = open_ticket(gate, tickets, token, account, title='Disk full')
    assert again.slug == 'operation-cancelled', again
    assert 'business key' in gate.operation(first.operation, account)['reason']
    assert_reused(open_ticket(gate, tickets, token + '-3', account, title='Disk full'), second)
    assert upstream.effects(tickets) == 1


@pytest.mark.parametrize('body', [{'project': 'apollo'}, {'project': 'apollo', 'source_event_id': None}])
def test_without_all_its_parts_there_is_no_identity(gate, upstream, tickets, token, account, body):
    # Shows that the rule does not apply where a part is absent or null.
    for n in range(2):
        assert gate.post(tickets, f'{token}-{n}', account=account, json=body).outcome == 'created'
    assert upstream.effects(tickets) == 2
