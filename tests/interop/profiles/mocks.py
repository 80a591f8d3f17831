"""Stateful mocks of the APIs that have no server or emulator to test against.

Each follows the facts that its profile cites, and nothing more. `made` holds the effects. None of
them can show how long the real API keeps a key, or how far its lists lag.
"""
import datetime
import json
import re
import time
import urllib.parse
import uuid

from harness.rules import said


def now():
    return datetime.datetime.now(datetime.timezone.utc).isoformat(timespec='milliseconds').replace('+00:00', 'Z')


def query_of(request):
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(request.target).query))


class Mock:
    def __init__(self):
        self.made, self.by_key = [], {}

    def __call__(self, exchange):
        said(*self.respond(exchange.request))(exchange)

    def create(self, key=None, /, **fields):
        """A new resource, unless `key` has made one already."""
        if key not in self.by_key:
            self.made.append({'id': str(len(self.made) + 1), **fields})
            if key is None:
                return self.made[-1]
            self.by_key[key] = self.made[-1]
        return self.by_key[key]

    def ids(self):
        return [resource['id'] for resource in self.made]


class Stripe(Mock):
    def respond(self, request):
        return self.create(request.get('Idempotency-Key')), 200


class Adyen(Mock):
    def respond(self, request):
        key = request.get('Idempotency-Key')
        assert len(key) <= 64
        return {'pspReference': self.create(key)['id'], 'resultCode': 'Authorised'}, 200


class PayPal(Mock):
    def respond(self, request):
        if request.path == '/v1/oauth2/token':
            return {'access_token': 'access', 'token_type': 'Bearer', 'expires_in': 32400}, 200
        return self.create(request.get('PayPal-Request-Id'), status='CREATED'), 201


class Square(Mock):
    """Forgets keys at once, so that a resend would show."""

    def respond(self, request):
        if request.method == 'GET':
            return {'payments': self.made[::-1]}, 200
        reference = request.json()['reference_id']
        assert len(reference) <= 40
        return {'payment': self.create(reference_id=reference, created_at=now(), status='COMPLETED')}, 200


class Zendesk(Mock):
    def respond(self, request):
        return {'ticket': self.create(request.get('Idempotency-Key'))}, 201


class GitLab(Mock):
    def respond(self, request):
        assert request.get('Private-Token') and request.path.startswith('/api/v4/projects/alice%2Fshop/')
        if request.method == 'GET':
            return [each for each in self.made[::-1] if each['list'] == request.path], 200
        return self.create(**request.json(), list=request.path, created_at=now()), 201


class Slack(Mock):
    def respond(self, request):
        assert request.get('Authorization')
        if request.path == '/api/conversations.history':
            hidden = () if query_of(request).get('include_all_metadata') == 'true' else ('metadata',)
            messages = [{name: value for name, value in each.items() if name not in hidden} for each in self.made[::-1]]
            return {'ok': True, 'messages': messages, 'has_more': False}, 200
        form = dict(urllib.parse.parse_qsl(request.body.decode()))
        metadata = json.loads(form['metadata'])
        assert metadata.keys() == {'event_type', 'event_payload'}
        message = self.create(text=form['text'], metadata=metadata, ts=f'{time.time():.6f}')
        return {'ok': True, 'channel': form['channel'], 'ts': message['ts'], 'message': message}, 200

    def ids(self):
        return [message['ts'] for message in self.made]


class Jira(Mock):
    def respond(self, request):
        body = request.json()
        if request.path == '/rest/api/3/search/jql':
            issues = [{**each, 'properties': {key: each['properties'][key] for key in body['properties']}}
                      for each in self.made[::-1]]
            return {'issues': issues, 'isLast': True}, 200
        number = len(self.made) + 1
        issue = self.create(key=f'OPS-{number}', fields={'created': now().replace('Z', '+0000')},
                            properties={each['key']: each['value'] for each in body['properties']})
        issue['self'] = f'https://example.test/rest/api/3/issue/{number}'
        return {name: issue[name] for name in ('id', 'key', 'self')}, 201


class Linear(Mock):
    def respond(self, request):
        query, variables = request.json()['query'], request.json()['variables']
        kind = re.search(r'\b(issue|comment)(Create)?\(', query)
        if not kind[2]:
            found = [each for each in self.made if each['id'] == variables['id']]
            return {'data': {kind[1]: found[0]}} if found else {'data': None, 'errors': [{'message': 'not found'}]}, 200
        assert uuid.UUID(variables['input']['id']).version == 4
        created = self.create(**variables['input'], createdAt=now())
        return {'data': {kind[1] + 'Create': {'success': True, 'lastSyncId': 1, kind[1]: {'id': created['id']}}}}, 200
