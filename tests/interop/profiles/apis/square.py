"""Square's Payments, Refunds and Customers APIs.

[1] https://developer.squareup.com/docs/working-with-apis/idempotency
[2] npm package square: the request types, ErrorCode and requestWithRetries.js
"""
from .base import KeyedApi, Reply, cursor_page, now, parameters_of, route, since


def error(status, category, code):
    return Reply(status, {'errors': [{'category': category, 'code': code, 'detail': 'Refused.'}]})  # [2]


class Square(KeyedApi):
    RATE_LIMITS = {'429': error(429, 'RATE_LIMIT_ERROR', 'RATE_LIMITED')}
    REFUSALS = {
        'declined': error(402, 'PAYMENT_METHOD_ERROR', 'GENERIC_DECLINE'),
        'forbidden': error(403, 'AUTHENTICATION_ERROR', 'INSUFFICIENT_SCOPES'),  # a key replays only a success [1]
    }
    KEY_REUSED = error(400, 'INVALID_REQUEST_ERROR', 'IDEMPOTENCY_KEY_REUSED')  # any change to the request [1]

    def stamp(self, number):
        return {'id': str(number), 'created_at': now(), 'status': 'COMPLETED'}

    @route('POST /v2/(payment|refund)s')
    def move_money(self, request, kind):
        fields = request.json()
        key = fields.pop('idempotency_key')
        assert len(key) <= 45  # and unique for each endpoint [2]
        return self.once((kind, key), request, lambda: Reply(200, {kind: self.create(kind, **fields)}))

    @route('GET /v2/(payment|refund)s')
    def read_list(self, request, kind):
        query = parameters_of(request)
        items = since(self.lists[kind], 'created_at', query.get('begin_time'))
        items = items if query.get('sort_order') == 'ASC' else items[::-1]  # newest first, at most 100 a page [2]
        page, cursor = cursor_page(items, query.get('cursor'), min(int(query.get('limit', 100)), 100))
        return Reply(200, {name: value for name, value in ((f'{kind}s', page), ('cursor', cursor)) if value})

    @route(r'PUT /v2/customers/(\w+)')
    def update_customer(self, request, customer):
        return Reply(200, {'customer': {'id': customer, 'note': self.assign('note', request.json()['note'])}})
