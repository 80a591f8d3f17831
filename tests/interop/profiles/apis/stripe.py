"""Stripe's v1 API.

[1] https://docs.stripe.com/api/idempotent_requests
[2] https://docs.stripe.com/error-low-level
[3] npm package stripe: Error.js, RequestSender.js and the resources' types
"""
from .base import KeyedApi, Reply, parameters_of, route


def error(status, kind, **details):
    return Reply(status, {'error': {'type': kind, 'message': 'Refused.', **details}})  # [3]


class Stripe(KeyedApi):
    RATE_LIMITS = {'429': error(429, 'invalid_request_error', code='rate_limit')}  # comes before the key is stored [2]
    REFUSALS = {
        'declined': error(402, 'card_error', code='card_declined', decline_code='insufficient_funds'),
        # These come before execution begins, so the key stays unused [1].
        'invalid': error(400, 'invalid_request_error', code='parameter_invalid_empty', param='description'),
        'forbidden': error(403, 'invalid_request_error'),
    }
    KEY_REUSED = error(400, 'idempotency_error')  # [1], [3]
    IN_PROGRESS = error(409, 'idempotency_error', code='idempotency_key_in_use')  # [1], [3]
    REPLAY_HEADERS = {'Idempotent-Replayed': 'true'}  # [2]

    def __init__(self):
        super().__init__()
        self.coupon = {'id': 'SUMMER', 'object': 'coupon', 'name': 'Old terms'}

    def respond(self, request):
        key = request.get('Idempotency-Key') if request.method == 'POST' else None  # no effect on GET and DELETE [1]
        return self.once(key, request, lambda: KeyedApi.respond(self, request))

    @route('POST /v1/payment_intents')
    def create_payment(self, request):
        return Reply(200, self.create('payments', object='payment_intent', **parameters_of(request)))

    @route(r'POST /v1/customers/(\w+)')
    def update_customer(self, request, customer):
        return Reply(200, {'id': customer, 'name': self.assign('name', parameters_of(request)['name'])})

    @route('POST /v1/coupons')
    def create_coupon(self, request):
        self.coupon = self.create('coupons', object='coupon', **parameters_of(request))  # the client chooses the ID [3]
        return Reply(200, self.coupon)

    @route('(GET|DELETE) /v1/coupons/SUMMER')
    def read_or_delete_coupon(self, request, method):
        if not self.coupon:
            return error(404, 'invalid_request_error', code='resource_missing')
        if method == 'GET':
            return Reply(200, self.coupon)
        self.coupon = None
        self.effects.append('SUMMER')
        return Reply(200, {'id': 'SUMMER', 'object': 'coupon', 'deleted': True})
