"""Jira Cloud's REST API. It has no idempotency keys. OAuth clients put /ex/jira/ID before each path [1].

[1] The API reference, as reproduced in npm package jira.js
[2] https://developer.atlassian.com/cloud/jira/platform/rate-limiting/
"""
from .base import LONG_TEXT, Api, Reply, cursor_page, now, parameters_of, route

BASE = r'(?:/ex/jira/[\w-]+)?/rest/api/[23]'


class Jira(Api):
    RATE_LIMITS = {'429': Reply(429, {'errorMessages': ['Rate limit exceeded.']}, {'Retry-After': '1'})}  # [2]
    REFUSALS = {'invalid': Reply(400, {'errorMessages': [], 'errors': {'project': 'valid project is required'}})}  # [1]
    FILLER = {'fields': {'summary': 'Another'},
              'body': {'type': 'doc', 'version': 1,
                       'content': [{'type': 'paragraph', 'content': [{'type': 'text', 'text': LONG_TEXT}]}]}}

    def stamp(self, number):
        created = now().replace('Z', '+0000')
        return {'id': str(number), 'self': f'https://jira.test/{number}', 'created': created, 'updated': created,
                'properties': []}

    def is_write(self, request):
        return request.method != 'GET' and not request.path.endswith('/search/jql')

    @route(f'POST {BASE}/issue')
    def create_issue(self, request):
        return Reply(201, identify(self.create('issues', **request.json())))  # nothing but its names [1]

    @route(f'PUT {BASE}/issue/OPS-1')
    def edit_issue(self, request):
        self.assign('summary', request.json()['fields']['summary'])
        return Reply(204)

    @route(f'(?:GET|POST) {BASE}/search/jql')
    def search(self, request):
        """Returns only the fields and properties that are asked for, and pages by a token [1]."""
        query = parameters_of(request)
        items = self.lists['issues'][::-1] if query['jql'].endswith('DESC') else self.lists['issues']
        page, token = cursor_page(items, query.get('nextPageToken'), min(int(query.get('maxResults', 50)), 100))
        issues = [{**identify(item),
                   'fields': {name: value for name, value in {**item, **item['fields']}.items()
                              if name in query.get('fields', ())},
                   'properties': {each['key']: each['value'] for each in item['properties']
                                  if each['key'] in query.get('properties', ())}} for item in page]
        return Reply(200, {'issues': issues, 'isLast': not token, **({'nextPageToken': token} if token else {})})

    @route(f'POST {BASE}/issue/OPS-1/comment')
    def create_comment(self, request):
        return Reply(201, present(self.create('comments', **request.json()), request))

    @route(rf'GET {BASE}/issue/OPS-1/comment/(\d+)')
    def read_comment(self, request, number):
        return Reply(200, next(present(item, request) for item in self.lists['comments'] if item['id'] == number))

    @route(f'GET {BASE}/issue/OPS-1/comment')
    def read_comments(self, request):
        """Oldest first unless ordered by -created, and paged by an offset [1]."""
        query = parameters_of(request)
        items = self.lists['comments'][::-1] if query.get('orderBy') == '-created' else self.lists['comments']
        start, size = int(query.get('startAt', 0)), min(int(query.get('maxResults', 100)), 100)
        return Reply(200, {'startAt': start, 'maxResults': size, 'total': len(items),
                           'comments': [present(item, request) for item in items[start:start + size]]})


def identify(issue):
    return {'id': issue['id'], 'key': f'OPS-{issue["id"]}', 'self': issue['self']}


def present(comment, request):
    """Properties need expand=properties. [1] documents that for POST /comment/list only; here it is reported."""
    is_expanded = 'properties' in parameters_of(request).get('expand', '')
    return {name: value for name, value in comment.items() if is_expanded or name != 'properties'}
