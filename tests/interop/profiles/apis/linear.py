"""Linear's GraphQL API. It has no idempotency keys, but a client may choose an item's ID [1].

[1] npm package @linear/sdk: the documents, input types and error types
[2] https://linear.app/developers/rate-limiting
"""
import uuid

from . import graphql
from .base import Api, Reply, cursor_page, now, route


def error(message, kind, code):
    return {'message': message, 'extensions': {'type': kind, 'code': code, 'userError': True}}  # [1]


def invalid(message):
    return Reply(200, {'data': None, 'errors': [error(message, 'invalid input', 'INPUT_ERROR')]})  # reported


class Linear(Api):
    RATE_LIMITS = {'400': Reply(400, {'errors': [error('Rate limit exceeded', 'ratelimited', 'RATELIMITED')]})}  # [2]
    REFUSALS = {
        'invalid': invalid('Entity not found: Team'),
        'forbidden': Reply(400, {'errors': [error('Forbidden', 'forbidden', 'FORBIDDEN')]}),
    }

    def stamp(self, number):
        return {'id': str(uuid.uuid4()), 'number': number, 'identifier': f'ENG-{number}', 'createdAt': now(),
                'url': f'https://linear.test/{number}', 'reactions': [], 'sharedAccess': {'sharedWithUsers': []}}

    def is_write(self, request):
        return graphql.is_mutation(request.json())

    @route('POST /graphql')
    def execute(self, request):
        root = {
            'issue': lambda id: self.find('issue', id),
            'comment': lambda id: self.find('comment', id),
            'issues': lambda **page: self.connection('issue', **page),
            'comments': lambda **page: self.connection('comment', **page),
            'issueCreate': lambda input: self.add('issue', input),
            'commentCreate': lambda input: self.add('comment', input),
            'issueUpdate': lambda id, input: payload(issue={'id': id, 'title': self.assign('title', input['title'])}),
        }
        try:
            return Reply(200, {'data': graphql.execute(root, request.json())})
        except graphql.FieldError as refusal:
            return invalid(str(refusal))

    def add(self, kind, fields):
        if 'id' in fields:
            assert uuid.UUID(fields['id']).version == 4  # [1]
            if any(item['id'] == fields['id'] for item in self.lists[kind]):
                raise graphql.FieldError(f'conflict on insert of {kind.title()}')  # reported
        return payload(**{kind: self.create(kind, **fields)})

    def find(self, kind, id):
        for item in self.lists[kind]:
            if item['id'] == id:
                return item
        raise graphql.FieldError(f'Entity not found: {kind.title()}')  # reported

    def connection(self, kind, first=50, after=None, **filters):
        nodes, cursor = cursor_page(self.lists[kind][::-1], after, first)
        return {'nodes': nodes, 'pageInfo': {'hasNextPage': bool(cursor), 'endCursor': cursor}}


def payload(**item):
    return {'success': True, 'lastSyncId': 1, **item}
