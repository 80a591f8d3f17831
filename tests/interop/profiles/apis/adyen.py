"""Adyen's Checkout API. Live URLs have /checkout before the version [2].

[1] https://docs.adyen.com/development-resources/api-idempotency
[2] npm package @adyen/api-library: service.js, ServiceError and PaymentResponse
[3] https://docs.adyen.com/online-payments/build-your-integration/payment-result-codes
"""
from .base import KeyedApi, Reply, route


def error(status, code, message, headers=()):
    return Reply(status, {'status': status, 'errorCode': code, 'message': message, 'errorType': 'validation'},  # [2]
                 dict(headers))


class Adyen(KeyedApi):
    RATE_LIMITS = {'429': error(429, '705', 'Rate limited')}  # reported
    REFUSALS = {
        'invalid': error(422, '14_030', 'Return URL is missing.'),
        # No payment was made, although the status is 200 [3].
        'Refused': Reply(200, {'pspReference': '1', 'resultCode': 'Refused', 'refusalReason': 'Not enough balance'}),
        'Error': Reply(200, {'pspReference': '1', 'resultCode': 'Error', 'refusalReason': 'Acquirer Error'}),
    }
    IN_PROGRESS = error(409, '704', 'request already processed or in progress', {'Transient-Error': 'true'})  # [1]

    @route(r'POST (?:/checkout)?/v\d+/payments')
    def create_payment(self, request):
        # Keys cover POST only, belong to the company account, have up to 64 characters and are echoed [1].
        key = request.get('Idempotency-Key')
        assert len(key or '') <= 64
        return self.once(key, request, lambda: Reply(
            200, {'pspReference': self.create('payments')['id'], 'resultCode': 'Authorised'},
            {'Idempotency-Key': key} if key else {}))

    @route(r'PATCH /v\d+/paymentLinks/(\w+)')
    def update_link(self, request, link):
        return Reply(200, {'id': link, 'status': self.assign('status', request.json()['status'])})
