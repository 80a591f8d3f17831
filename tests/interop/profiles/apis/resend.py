"""Resend's Emails API.

[1] https://resend.com/docs/dashboard/emails/idempotency-keys
[2] npm package resend: ErrorResponse and its names
"""
from .base import KeyedApi, Reply, route


def error(status, name, headers=()):
    return Reply(status, {'statusCode': status, 'name': name, 'message': 'Refused.'}, dict(headers))  # [2]


class Resend(KeyedApi):
    RATE_LIMITS = {'429': error(429, 'rate_limit_exceeded', {'Retry-After': '1'})}
    REFUSALS = {'unverified': error(403, 'validation_error')}
    KEY_REUSED = error(409, 'invalid_idempotent_request')  # [1]
    IN_PROGRESS = error(409, 'concurrent_idempotent_requests')  # [1]

    @route('POST /emails')
    def send(self, request):
        key = request.get('Idempotency-Key')  # only here and on /emails/batch, with up to 256 characters [1]
        assert len(key or '') <= 256
        return self.once(key, request, lambda: Reply(200, self.create('emails')))

    @route(r'PATCH /emails/(\w+)')
    def reschedule(self, request, email):
        self.assign('scheduled_at', request.json()['scheduled_at'])
        return Reply(200, {'object': 'email', 'id': email})
