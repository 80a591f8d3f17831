"""Which request confirms a refusal under `confirm`, and what that confirmation allows."""
import collections
import concurrent.futures
import datetime
import email.utils
import time
import urllib.parse

import pytest

from harness.waiting import wait_done

from .rules import FORM, RENEWED, new_key


def iso(seconds):
    return datetime.datetime.fromtimestamp(seconds, datetime.UTC).isoformat(timespec='milliseconds')


TIMES = {
    'iso': lambda at: {'at': iso(at)},
    'iso-in-another-zone': lambda at: {'at': iso(at + 7200).replace('+00:00', '+02:00')},
    'unix': lambda at: {'at': int(at)},
    'unix-ms': lambda at: {'at': int(at * 1000)},
    'http-date': lambda at: {'at': email.utils.formatdate(at, usegmt=True)},
    'nested': lambda at: {'blocks': [{'context': {'at': iso(at)}}]},
    'in-a-text': lambda at: {'footer': f'Sent at {iso(at)}, by a bot.'},
    'form': lambda at: {'body': urllib.parse.urlencode({'text': 'Order a seal', 'at': iso(at)}), 'headers': FORM},
}


@pytest.fixture
def restarted(model):
    """Its task has one write, which attempt 2 does not know."""
    model.is_sent(text='Fix the boiler')
    return model


def needs_http(model, reason):
    if not model.is_http:
        pytest.skip(reason)


# What a confirmation allows

def test_one_confirmation_makes_one_write(model):
    made = model.is_sent(text='One hour')
    for _ in range(3):
        made = model.confirms(made.body['id'], text='One hour')
    assert model.writes() == 4


def test_parallel_repeats_make_one_write(restarted):
    restarted.is_shown(attempt=2, text='Order a seal')
    plan = restarted.bank.will(is_held=True)
    pending = [restarted.begin(attempt=2, text='Order a seal', waits=False) for _ in range(4)]
    with concurrent.futures.ThreadPoolExecutor(4 if restarted.is_http else 1) as pool:
        responses = [pool.submit(each) for each in pending]
        plan.wait_entered()
        wait_done(responses, 3)
        plan.release()
    assert [each.result().problem for each in responses].count('operation-running') >= 3 and restarted.writes() == 2


def test_requests_from_before_a_refusal_confirm_nothing_and_earn_one_write(model):
    """All three wait for the running write, so the first one's refusal precedes the others' decisions."""
    finish = model.hold(text='Fix the boiler')
    pending = [model.begin(attempt=2, text='Order a seal') for _ in range(3)]
    model.pause()
    finish()
    assert [each().problem for each in pending] == ['possible-repeat'] * 3 and model.writes() == 1
    made = model.is_sent(attempt=2, text='Order a seal')
    model.is_shown(made.body['id'], attempt=2, text='Order a seal')


def test_confirmation_of_one_request_does_not_pass_an_identical_one(restarted):
    restarted.confirms(attempt=2, text='Order a seal')
    restarted.is_shown('Order a seal', attempt=2, text='Fix the boiler')


def test_repeat_is_refused_again_after_its_action_has_gained_a_write(restarted):
    restarted.is_shown(attempt=2, text='Order a seal')
    gained = restarted.is_sent(text='Buy a seal')
    restarted.confirms(gained.body['id'], attempt=2, text='Order a seal')


def test_repeat_is_sent_after_another_action_has_gained_a_write(restarted):
    """The attempt still does not know that write."""
    restarted.is_shown(attempt=2, text='Order a seal')
    gained = restarted.is_sent(name='note', text='It leaks')
    restarted.is_sent(attempt=2, text='Order a seal')
    refusal = restarted.is_shown(gained.body['id'], attempt=2, name='note', text='It is leaking')
    assert 'Fix the boiler' not in refusal.text


def test_batch_of_refused_requests_is_sent_when_it_is_repeated(restarted):
    for step in restarted.is_shown, restarted.is_sent:
        for text in 'Order a seal', 'Book a plumber', 'Tell the tenant':
            step(attempt=2, text=text)


@pytest.mark.parametrize('reopen, options', [('issue', {}), ('note', {}), ('note', {'task': ''})],
                         ids=['one-action', 'two-actions', 'two-actions-without-a-task'])
def test_close_reopen_close_is_shown_the_reopening(model, reopen, options):
    closed = model.is_sent(state='closed', **options)
    reopened = model.is_sent(name=reopen, state='reopened', **options)
    model.is_shown('unless a later one has undone them', closed.body['id'], 'reopened', reopened.body['id'],
                   state='closed', **options)
    closed_again = model.is_sent(state='closed', **options)
    model.confirms(reopened.body['id'], closed_again.body['id'], name=reopen, state='reopened', **options)


@pytest.mark.parametrize('attempt', [1, 2], ids=['same-attempt', 'restart'])
def test_tool_whose_second_write_fails_makes_no_more_duplicates_than_without_a_gateway(model, attempt):
    """The model runs its tool until it succeeds. Run directly, it would send each write twice."""
    def tool(attempt):
        return all(not model.begin(name=name, attempt=attempt)().is_error for name in ('issue', 'note'))

    model.bank.will()
    model.bank.will(500)
    assert not tool(1) and any(tool(attempt) for _ in range(4))
    sent = collections.Counter(request.path if model.is_http else request.json()['params']['name']
                               for request, _ in model.bank.writes)
    assert list(sent.values()) == [2, 2]


# What a repeat may differ in

@pytest.mark.parametrize('form', TIMES)
def test_repeat_may_differ_in_the_present_time(restarted, form):
    if form == 'form':
        needs_http(restarted, 'a tool call has no form')
    restarted.is_shown(attempt=2, text='Order a seal', **TIMES[form](time.time() - 200))
    restarted.is_sent(attempt=2, text='Order a seal', **TIMES[form](time.time()))


@pytest.mark.parametrize('form', ['iso', 'unix', 'in-a-text'])
def test_repeat_may_not_differ_in_another_time(restarted, form):
    now = time.time()
    for offset in 600, 660, -600, 0:
        restarted.is_shown(attempt=2, text='Order a seal', **TIMES[form](now + offset))
    restarted.is_sent(attempt=2, text='Order a seal', **TIMES[form](now + 600))


@pytest.mark.parametrize('pattern', ['{}', 'req_{}', 'Order a seal (trace {}).'], ids=['alone', 'prefix', 'in-a-text'])
def test_repeat_may_differ_in_a_uuid(restarted, pattern):
    restarted.is_shown(attempt=2, text='Order a seal', trace=pattern.format(new_key()))
    restarted.is_sent(attempt=2, text='Order a seal', trace=pattern.format(new_key()))


def test_generated_values_excuse_no_other_difference(restarted):
    for number, text in enumerate(['Order a seal', 'Buy a seal', 'Get a seal']):
        restarted.is_shown(attempt=2, text=text, trace=new_key(), at=iso(time.time() + number))
    for counter in 1, 2:
        restarted.is_shown(attempt=2, text='Order a seal', counter=counter)


@pytest.mark.parametrize('place', ['request', 'result'])
@pytest.mark.parametrize('order', [1, -1], ids=['listed-first', 'listed-second'])
def test_repeat_may_not_differ_in_a_uuid_of_a_listed_write(model, place, order):
    """That UUID names an item, so the other request is about another one."""
    listed = new_key()
    if place == 'request':
        model.is_sent(text='Fix the boiler', flat=listed)
    else:
        model.gets(201, {'id': listed}, text='Fix the boiler')
    for flat in [listed, new_key()][::order]:
        model.is_shown(attempt=2, text='Repair the boiler', flat=flat)
    model.is_sent(attempt=2, text='Repair the boiler', flat=listed)


def test_repeat_may_not_differ_in_a_uuid_of_its_path(restarted):
    needs_http(restarted, 'a tool call has no path')
    first, second = new_key(), new_key()
    for thread, parent in (first, first), (second, second), (first, new_key()):
        restarted.is_shown(attempt=2, name='reply', suffix=f'/{thread}', parent=parent)
    restarted.is_sent(attempt=2, name='reply', suffix=f'/{first}', parent=new_key())


@pytest.mark.parametrize('agent', ['OpenAI/Python 2.1', 'acme-sdk/1.0', ''])
@pytest.mark.parametrize('text', ['Fix the boiler', 'Order a seal'], ids=['identical', 'new'])
def test_sdks_retry_with_its_generated_key_confirms_nothing(restarted, agent, text):
    """The SDK draws another idempotency key when the model calls it again."""
    needs_http(restarted, "no SDK generates a tool call's idempotency key")
    request = {'attempt': 2, 'text': text, 'headers': {'User-Agent': agent}}
    restarted.is_shown(key=(key := new_key()), **request)
    for _ in range(2):
        restarted.is_shown('only with a new idempotency key', key=key, **request)
    restarted.is_sent(key=new_key(), **request)
    for _ in range(2):
        restarted.request(0, key=key, **request)


# A tool call that is entered again

def test_reentered_call_gets_its_results_and_goes_on(model):
    made = [model.is_sent(text=text, call='a', entry='1') for text in ('one', 'two')]
    for entry in '2', '3':
        for text, first in zip(('one', 'two'), made, strict=True):
            model.is_replayed(first, text=text, call='a', entry=entry)
    model.is_sent(text='three', call='a', entry='3')


def test_call_without_an_entry_makes_no_second_write_with_a_new_uuid(model):
    model.is_sent(text='Fix the boiler', reference=new_key(), call='a')
    model.is_shown('1. Made', 'Fix the boiler', text='Fix the boiler', reference=new_key(), call='a')
    model.is_sent(text='Order a seal', reference=new_key(), call='a')


def test_reentered_calls_get_their_own_results_and_refusals(model):
    closed = model.is_sent(state='closed', call='a', entry='1')
    reopened = model.is_sent(state='reopened', call='b', entry='1')
    model.is_shown(state='closed', call='c', entry='1')
    closed_again = model.is_sent(state='closed', call='d', entry='1')
    for entry in '2', '3':
        model.is_replayed(closed, state='closed', call='a', entry=entry)
        model.is_replayed(reopened, state='reopened', call='b', entry=entry)
        model.is_shown(state='closed', call='c', entry=entry)
        model.is_replayed(closed_again, state='closed', call='d', entry=entry)


def test_reentered_call_gets_a_result_and_then_a_refusal_for_equal_requests(model):
    made = model.is_sent(text='One hour', call='a', entry='1')
    model.is_shown(text='One hour', call='a', entry='1')
    for entry in '2', '3':
        model.is_replayed(made, text='One hour', call='a', entry=entry)
        model.is_shown(text='One hour', call='a', entry=entry)


@pytest.mark.parametrize('entries', [('1', '1', '2', '3'), ('', '', '')], ids=['named', 'unnamed'])
def test_only_another_call_confirms_a_calls_refusal(restarted, entries):
    for entry in entries:
        restarted.is_shown('Fix the boiler', attempt=2, text='Order a seal', call='a', entry=entry)
    restarted.is_sent(attempt=2, text='Order a seal', call='b', entry=entries[0])


def test_reentered_call_does_not_confirm_a_later_calls_refusal(model):
    made = model.is_sent(text='One hour', call='a', entry='1')
    model.is_shown(text='One hour', call='b', entry='1')
    model.is_replayed(made, text='One hour', call='a', entry='2')


def test_reentered_call_that_cannot_be_replayed_is_shown_the_other_attempts_writes(model):
    """Its repeat confirms them, so a rewording of one would otherwise be sent unseen."""
    model.is_sent(text='One hour', call='a', entry='1')
    model.confirms(attempt=2, text='Fix the boiler', token=RENEWED)
    model.is_shown('already made or begun this write', 'same_user', '2. Made', 'Fix the boiler',
                   text='One hour', call='a', entry='2', token=RENEWED)


def test_reentered_call_does_not_repeat_an_unknown_write(model):
    model.gets(502, text='Pay the rent', call='a', entry='1')
    for entry in '2', '3', '4':
        model.is_shown(text='Pay the rent', call='a', entry=entry)
    model.is_sent(text='Pay the rent', call='b', entry='1')


def test_reentered_call_repeats_a_write_that_failed(model):
    needs_http(model, "a tool's error may follow its write")
    model.gets(429, text='Pay the rent', call='a', entry='1')
    made = model.is_sent(text='Pay the rent', call='a', entry='2')
    model.is_replayed(made, text='Pay the rent', call='a', entry='3')


def test_reentered_call_makes_no_second_write_with_generated_values(model):
    made = model.is_sent(at=iso(time.time() - 60), call='a', entry='1')
    model.is_replayed(made, at=iso(time.time()), call='a', entry='2')
    made = model.is_sent(counter=1, call='b', entry='1')
    for entry in '2', '3':
        model.is_shown(made.body['id'], counter=2, call='b', entry=entry)


# A tool with two writes

@pytest.mark.parametrize('wording', ['Fix the boiler', 'Repair the boiler'], ids=['identical', 'reworded'])
def test_one_refusal_covers_both_writes_of_a_tool(model, wording):
    """A refusal of the second would make the model call the tool, and so make the first, a third time."""
    needs_http(model, 'a tool call is one write')
    first = model.is_sent(text='Fix the boiler')
    model.gets(500, name='note', text='About: Fix the boiler')
    model.is_shown('1. Made', first.body['id'], '2. May have been made', 'About', text=wording)
    model.is_sent(text=wording)
    model.is_sent(name='note', text=f'About: {wording}')
    model.is_sent(text='Order a seal')


def test_refusal_from_before_a_tools_lost_write_does_not_cover_it(restarted):
    needs_http(restarted, 'a tool call is one write')
    restarted.is_shown(attempt=2, text='Order a seal', reference=new_key())
    restarted.confirms(attempt=2, text='Book a plumber')
    restarted.is_sent(attempt=2, text='Order a seal', reference=new_key())
    restarted.gets(500, attempt=2, name='note', text='Ordered')
    restarted.is_shown('Ordered', attempt=2, text='Order a seal', reference=new_key())


def test_confirmation_without_a_task_covers_no_other_clients_write(model):
    if 'no-attempt' not in model.entrance.features:
        pytest.skip('a run or a session is one client')
    anyone = {'task': '', 'attempt': 0}
    model.is_sent(text='Ping', **anyone)
    model.gets(500, text='Roof', **anyone)
    model.confirms(text='Ping', **anyone)
    model.is_shown(text='Roof', **anyone)


def test_refusal_names_a_field_that_keeps_it_from_confirming(restarted):
    restarted.is_shown(attempt=2, text='Order a seal', nonce='k3x')
    restarted.is_shown('differs from the last refused one in nonce', 'may_differ', attempt=2, text='Order a seal',
                       nonce='p7q')


def test_refusal_of_an_identical_request_calls_no_field_generated(restarted):
    restarted.is_shown(attempt=2, text='Order a seal')
    refusal = restarted.is_shown('identical', attempt=2, text='Fix the boiler')
    assert 'may_differ' not in refusal.text
