"""GitLab's REST API, for one project. It has no idempotency keys.

[1] https://docs.gitlab.com/api/: issues, merge requests, notes and pagination
[2] app/services/notes/create_service.rb and app/services/issues/create_service.rb in GitLab's repository
[3] https://docs.gitlab.com/administration/settings/user_and_ip_rate_limits/
[4] lib/api/discussions.rb and lib/api/draft_notes.rb in that repository
"""
from .base import LONG_TEXT, Api, Reply, now, numbered_page, parameters_of, route, since

PROJECT = '/api/v4/projects/alice%2Fshop'
LISTS = r'(issues|merge_requests|(?:issues|merge_requests)/\d+/notes)'
THREADS = r'((?:issues|merge_requests|repository/commits)/\w+/discussions)'


class GitLab(Api):
    RATE_LIMITS = {'429': Reply(429, b'Retry later\n', {'Content-Type': 'text/plain', 'Retry-After': '1'})}  # [3]
    REFUSALS = {'forbidden': Reply(403, {'message': '403 Forbidden'})}
    FILLER = {'title': 'Another', 'description': LONG_TEXT, 'body': LONG_TEXT}

    def stamp(self, number):
        return {'id': number, 'iid': number, 'web_url': f'https://gitlab.test/alice/shop/{number}',
                'created_at': now(), 'updated_at': now()}

    @route(f'POST {PROJECT}/issues')
    def create_issue(self, request):
        fields = parameters_of(request)
        fields['description'] = fields.get('description') or 'The default template'  # [2]
        return Reply(201, self.create('issues', **fields))

    @route(f'POST {PROJECT}/merge_requests')
    def create_merge_request(self, request):
        fields = parameters_of(request)
        if any(each.get('source_branch') == fields['source_branch'] for each in self.lists['merge_requests']):
            # Reported.
            return Reply(409, {'message': ['Another open merge request already exists for this source branch: !101']})
        return Reply(201, self.create('merge_requests', **fields))

    @route(rf'POST {PROJECT}/((?:issues|merge_requests)/\d+/notes)')
    def create_note(self, request, name):
        """Quick actions are applied and removed, and a note with nothing else is not stored [2]."""
        lines = parameters_of(request)['body'].split('\n')
        if '/close' in lines:
            self.assign('state', 'closed')
        body = '\n'.join(line for line in lines if line != '/close').strip()
        if not body:
            return Reply(202, {'commands_changes': {'state_event': 'close'}, 'summary': ['Closed this issue.']})
        return Reply(201, self.create(name, body=body))

    @route(f'GET {PROJECT}/{LISTS}')
    def read_list(self, request, name):
        """Newest first, 20 a page or up to 100. Notes have no filter by time [1]."""
        query, items = parameters_of(request), self.lists[name]
        if not name.endswith('notes'):
            items = since(items, 'created_at', query.get('created_after'))
        return numbered_page(request, items if query.get('sort') == 'asc' else items[::-1], 20, 100)

    @route(f'POST {PROJECT}/{THREADS}')
    def start_thread(self, request, name):
        thread = self.create(name, body=parameters_of(request)['body'])
        return Reply(201, self.thread(name, thread))

    def thread(self, name, first):
        return {'id': str(first['id']), 'individual_note': False,
                'notes': [first, *self.lists[f'{name}/{first["id"]}']]}

    @route(f'GET {PROJECT}/{THREADS}')
    def read_threads(self, request, name):
        """Oldest first, without a filter [4]."""
        return numbered_page(request, [self.thread(name, first) for first in self.lists[name]], 20, 100)

    @route(rf'POST {PROJECT}/{THREADS}/(\w+)/notes')
    def reply(self, request, name, id):
        return Reply(201, self.create(f'{name}/{id}', body=parameters_of(request)['body']))

    @route(rf'GET {PROJECT}/{THREADS}/(\w+)')
    def read_thread(self, request, name, id):
        return Reply(200, self.thread(name, {**self.stamp(id), 'body': 'Why?'}))

    @route(rf'POST {PROJECT}/merge_requests/\d+/draft_notes')
    def create_draft(self, request):
        self.create('drafts', note=parameters_of(request)['note'])
        return Reply(201, self.read_drafts(request).body[-1])

    @route(rf'GET {PROJECT}/merge_requests/\d+/draft_notes')
    def read_drafts(self, request):
        """All of them, and without dates [4]."""
        return Reply(200, [{'id': each['id'], 'note': each.get('note', LONG_TEXT)} for each in self.lists['drafts']])

    @route(rf'PUT {PROJECT}/issues/(\d+)')
    def update_issue(self, request, number):
        return Reply(200, {**self.stamp(int(number)), 'title': self.assign('title', parameters_of(request)['title'])})
