"""PayPal's Orders, Payments and Payouts APIs.

[1] https://developer.paypal.com/api/rest/reference/idempotency/
[2] npm package @paypal/paypal-server-sdk: the controllers, their errors and CaptureStatus
[3] https://developer.paypal.com/api/payments.payouts-batch/v1/payouts-post
"""
import base64
import uuid

from .base import KeyedApi, Reply, route


def error(status, name, issue):
    return Reply(status, {'name': name, 'message': 'Refused.', 'debug_id': '1', 'details': [{'issue': issue}]})  # [2]


class PayPal(KeyedApi):
    RATE_LIMITS = {'429': Reply(429, {'name': 'RATE_LIMIT_REACHED', 'message': 'Too many requests.'})}  # reported
    REFUSALS = {
        'unprocessable': error(422, 'UNPROCESSABLE_ENTITY', 'TRANSACTION_REFUSED'),
        'DECLINED': Reply(201, {'id': '1', 'status': 'DECLINED'}),  # a capture that collected nothing [2]
    }
    IN_PROGRESS = error(409, 'RESOURCE_CONFLICT', 'PREVIOUS_REQUEST_IN_PROGRESS')  # [1], [2]

    def is_write(self, request):
        return request.method != 'GET' and request.path != '/v1/oauth2/token'

    @route('POST /v1/oauth2/token')
    def issue_token(self, request):
        """Each client fetches an access token of its own [2]."""
        account = base64.b64decode(request.get('Authorization').split()[1]).decode().split(':')[0]
        token = f'{account}-{uuid.uuid4().hex}'
        return Reply(200, {'access_token': token, 'token_type': 'Bearer', 'expires_in': 32400})

    def keyed(self, kind, request, execute):
        """A request ID returns the earlier request's result, and without one the request is executed again [1]."""
        key = request.get('PayPal-Request-Id')
        return self.once(key and (kind, key), request, lambda: Reply(201, execute()))

    @route('POST /v2/checkout/orders')
    def create_order(self, request):
        return self.keyed('order', request, lambda: self.create('orders', status='CREATED'))

    @route(r'POST /v2/payments/(?:captures|authorizations)/\w+/(refund|capture)')
    def move_money(self, request, kind):
        return self.keyed(kind, request, lambda: self.create(kind, status='COMPLETED'))

    @route('POST /v1/payments/payouts')
    def create_payout(self, request):
        return self.keyed('payout', request, lambda: {  # takes a request ID too [3]
            'batch_header': {'payout_batch_id': self.create('payouts')['id'], 'batch_status': 'PENDING'}})

    @route(r'PATCH /v2/checkout/orders/\w+')
    def patch_order(self, request):
        self.assign('description', request.json()[0]['value'])  # takes no request ID, and returns no body [2]
        return Reply(204)
