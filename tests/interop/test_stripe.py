"""Stripe's SDK with examples/stripe.yaml, against a mock that honours idempotency keys per account."""
import urllib.parse

import pytest

from harness.people import Person
from harness.rules import said
from harness.upstream import behaviour
from vendors import Stripe


class MockStripe:
    def __init__(self):
        self.objects, self.responses_to_lose = {}, 0

    def __call__(self, exchange):
        request = exchange.request
        account = request.get('Stripe-Account')
        created = self.objects.setdefault((account, request.get('Idempotency-Key')), {
            'id': f'obj_{len(self.objects) + 1}', 'account': account,
            'form': dict(urllib.parse.parse_qsl(request.body.decode()))})
        if self.responses_to_lose:
            self.responses_to_lose -= 1
            exchange.close()
        else:
            said(created)(exchange)


@pytest.fixture
def stripe(upstream):
    upstream.default = behaviour(MockStripe())
    return upstream.default


@pytest.fixture
def gateway(start_example, upstream):
    return start_example('stripe', upstream)


@pytest.fixture
def pay(driver, gateway):
    def pay(key, *account, retries=0, **params):
        params = {'amount': 90000, 'currency': 'eur', 'metadata': {'invoice_id': 'INV-1'}, **params}
        return driver.call('stripe', 'createPaymentIntent', gateway, Stripe.credential, key, params, *account,
                           retries=retries)
    return pay


@pytest.fixture
def refund(driver, gateway):
    return lambda key, payment, amount: driver.call('stripe', 'createRefund', gateway, Stripe.credential, key,
                                                    {'payment_intent': payment['id'], 'amount': amount})


def test_a_nested_form_arrives_unchanged_and_replays_when_reordered(stripe, pay, upstream):
    types = ['card', 'link']
    first = pay('key', metadata={'invoice_id': '007', 'note': 'a&b=é'}, payment_method_types=types).value()
    assert first['form'] == {'amount': '90000', 'currency': 'eur', 'metadata[invoice_id]': '007',
                             'metadata[note]': 'a&b=é', 'payment_method_types[0]': 'card',
                             'payment_method_types[1]': 'link'}
    assert pay('key', metadata={'note': 'a&b=é', 'invoice_id': '007'}, payment_method_types=types).value() == first
    assert upstream.effects() == 1


def test_an_invoice_is_paid_once_across_keys(stripe, pay):
    assert pay('first').value() == pay('second').value()
    assert pay('third', metadata={'invoice_id': 'INV-2'}).value()['id'] == 'obj_2'
    assert len(stripe.objects) == 2


def test_the_sdks_own_retry_recovers_a_lost_response(stripe, pay, upstream):
    stripe.responses_to_lose = 1
    assert pay('key', retries=3).value()['id'] == 'obj_1'
    assert (len(upstream.seen()), len(stripe.objects)) == (2, 1)


def test_stripe_should_retry_is_not_replayed(stripe, pay, upstream, driver):
    upstream.plan(Stripe.path, Stripe(driver).failure(409, 'Lock timeout', [('Stripe-Should-Retry', 'true')]))
    assert pay('key', retries=1).value()['id'] == 'obj_1'
    assert (len(upstream.seen()), len(stripe.objects)) == (2, 1)


@pytest.mark.parametrize('second_key', ['key', 'other'])
def test_a_connected_account_never_gets_anothers_payment(stripe, pay, second_key):
    first = pay('key', 'acct_A').value()
    assert pay(second_key, 'acct_B').error()['code'] == 'request-differs'
    pay('own', 'acct_B', metadata={'invoice_id': 'INV-2'}).value()
    assert [each['account'] for each in stripe.objects.values()] == ['acct_A', 'acct_B']
    assert pay('key', 'acct_A').value() == first


def test_refunds_stay_within_the_payment(stripe, pay, refund):
    payment = pay('key', amount=1000).value()
    assert refund('first', payment, 600).value()['form']['amount'] == '600'
    assert refund('second', payment, 600).error()['code'] == 'budget-exceeded'
    assert len(stripe.objects) == 2


def test_a_refund_in_another_currency(stripe, pay, refund):
    assert refund('refund', pay('key', currency='usd').value(), 600).error()['code'] == 'budget-currency'
    assert len(stripe.objects) == 1


def test_a_large_refund_needs_approval(stripe, pay, refund, gateway):
    payment, approver = pay('key').value(), Person(gateway)
    assert refund('refund', payment, 60000).error()['code'] == 'approval-pending'
    request, = approver.waiting()
    assert '600.00 EUR' in request['summary'] and len(stripe.objects) == 1
    assert approver.approve(request['operation']['id']).status == 200
    assert refund('refund', payment, 60000).value()['id'] == 'obj_2'
    assert len(stripe.objects) == 2
