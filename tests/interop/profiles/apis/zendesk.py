"""Zendesk's Ticketing API. Each path may end in .json.

[1] https://developer.zendesk.com/api-reference/ticketing/introduction/#idempotency
[2] https://developer.zendesk.com/api-reference/ticketing/tickets/ticket_comments/
[3] npm package node-zendesk: the routes, and the statuses and Retry-After header that it checks
"""
from .base import KeyedApi, Reply, route


class Zendesk(KeyedApi):
    RATE_LIMITS = {'429': Reply(429, {'error': 'APIRateLimitExceeded'}, {'Retry-After': '1'})}  # [3]
    REFUSALS = {'invalid': Reply(422, {'error': 'RecordInvalid', 'description': 'Record validation errors'})}  # [3]
    KEY_REUSED = Reply(400, {'error': 'IdempotentRequestError'})  # [1], as quoted by others
    REPLAY_HEADERS = {'X-Idempotency-Lookup': 'hit'}  # [1]

    @route(r'POST /api/v2/tickets(?:\.json)?')
    def create_ticket(self, request):
        return self.once(request.get('Idempotency-Key'), request, lambda: Reply(  # only creation takes a key [1]
            201, {'ticket': self.create('tickets', subject=request.json()['ticket']['subject'])},
            {'X-Idempotency-Lookup': 'miss'}))

    @route(r'PUT /api/v2/tickets/(\d+)(?:\.json)?')
    def update_ticket(self, request, number):
        fields, events = request.json()['ticket'], []
        if 'comment' in fields:  # comments have no route of their own: each such update adds one [2]
            events.append(self.create('comments', type='Comment', body=fields['comment']['body']))
        if 'subject' in fields:
            self.assign('subject', fields['subject'])
        return Reply(200, {'ticket': {'id': int(number), **self.values}, 'audit': {'events': events}})

    @route(r'PUT /api/v2/users/(\d+)(?:\.json)?')
    def update_user(self, request, number):
        return Reply(200, {'user': {'id': int(number), 'notes': self.assign('notes', request.json()['user']['notes'])}})
