"""Just enough of Jira's comments and Linear's issues. `faults` decides what happens to the next writes."""
import datetime
import json
import urllib.parse

from harness.rules import MEDIA
from harness.upstream import behaviour

LOST_REQUEST, LOST_RESPONSE = 'lost request', 'lost response'


class Tracker:
    def __init__(self, upstream, path, *faults):
        self.items, self.faults, self.shows_items = [], list(faults), True
        upstream.always(path, behaviour(lambda exchange: self.serve(exchange)))

    def serve(self, exchange):
        is_write = self.is_write(exchange.request)
        fault = self.faults.pop(0) if is_write and self.faults else None
        if fault == LOST_REQUEST:
            return exchange.close()
        if isinstance(fault, tuple):
            status, body = fault
        else:
            status, body = (self.write if is_write else self.read)(exchange.request)
        if fault == LOST_RESPONSE:
            return exchange.close()
        return exchange.answer(status, MEDIA, json.dumps(body).encode())


class JiraComments(Tracker):
    def is_write(self, request):
        return request.method == 'POST'

    def add(self, **fields):
        created = datetime.datetime.now(datetime.timezone.utc).strftime('%Y-%m-%dT%H:%M:%S.000+0000')
        self.items.append({'id': str(len(self.items) + 1), 'created': created, 'properties': [], **fields})
        return self.items[-1]

    def write(self, request):
        return 201, self.add(**request.json())

    def read(self, request):
        query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(request.target).query))
        start = int(query.get('startAt', 0))
        page = self.items[::-1 if query['orderBy'] == '-created' else 1][start:start + int(query['maxResults'])]
        return 200, {'startAt': start, 'total': len(self.items), 'comments': page}


def linear_error(message, type='invalid input', code='INPUT_ERROR'):
    return {'data': None, 'errors': [{'message': message, 'extensions': {'type': type, 'code': code}}]}


class LinearIssues(Tracker):
    def is_write(self, request):
        return request.json()['query'].startswith('mutation')

    def write(self, request):
        issue = request.json()['variables']['input']
        if any(item['id'] == issue['id'] for item in self.items):
            self.shows_items = True
            return 200, linear_error('conflict on insert of Issue')
        self.items.append(issue)
        return 200, {'data': {'issueCreate': {'success': True, 'issue': issue}}}

    def read(self, request):
        found = [item for item in self.items if item['id'] == request.json()['variables']['id'] and self.shows_items]
        return 200, {'data': {'issue': found[0]}} if found else linear_error('Entity not found: Issue')
