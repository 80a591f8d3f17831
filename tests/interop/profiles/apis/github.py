"""GitHub's REST API, for one repository. It has no idempotency keys.

[1] GitHub's API description, in npm package @octokit/openapi-types
[2] https://docs.github.com/en/rest/using-the-rest-api/rate-limits-for-the-rest-api
"""
from .base import LONG_TEXT, Api, Reply, now, numbered_page, parameters_of, route, since

REPOSITORY = '/repos/alice/shop'
LISTS = r'(issues|pulls|releases|issues/\d+/comments|pulls/\d+/comments|pulls/\d+/reviews)'
COMMIT_DATE = '2020-01-01T00:00:00Z'


def invalid(**details):
    return Reply(422, {'message': 'Validation Failed', 'errors': [details]})  # [1]


class GitHub(Api):
    RATE_LIMITS = {  # [2]
        'primary': Reply(403, {'message': 'API rate limit exceeded for user ID 1.'},
                         {'X-RateLimit-Remaining': '0', 'X-RateLimit-Reset': '1700000000'}),
        'secondary': Reply(403, {'message': 'You have exceeded a secondary rate limit.'},
                           {'X-RateLimit-Remaining': '4990', 'Retry-After': '1'}),
    }
    REFUSALS = {
        'forbidden': Reply(403, {'message': 'Resource not accessible by personal access token'},
                           {'X-RateLimit-Remaining': '4990'}),
        'invalid': invalid(code='invalid', field='assignees'),
    }
    FILLER = {'title': 'Another', 'body': LONG_TEXT}

    def stamp(self, number):
        return {'id': number, 'number': number, 'html_url': f'https://github.test/alice/shop/{number}', 'body': None,
                'user': {'login': 'alice'}, 'created_at': now('seconds'), 'updated_at': now('seconds')}

    @route(f'POST {REPOSITORY}/{LISTS}')
    def add(self, request, name):
        fields = request.json()
        # A pair of branches has one open pull request, and a tag one published release (reported).
        unique = {'pulls': 'head', 'releases': 'tag_name'}.get(name)
        if unique and any(item.get(unique) == fields[unique] for item in self.lists[name]):
            return invalid(code='already_exists', field=unique) if name == 'releases' else invalid(
                resource='PullRequest', code='custom', message='A pull request already exists for alice:fix.')
        return Reply(200 if name.endswith('reviews') else 201, present(name, self.create(name, **fields)))  # [1]

    @route(f'GET {REPOSITORY}/{LISTS}')
    def read_list(self, request, name):
        """Issues, pull requests and releases are newest first, and the others oldest first. Only some lists can be
        filtered or reversed. A page has 30 items, or up to 100 [1]."""
        query, items = parameters_of(request), self.lists[name]
        if name == 'issues' or name.endswith('comments'):
            items = since(items, 'updated_at', query.get('since'))
        direction = 'asc' if '/' in name else 'desc'
        if name in ('issues', 'pulls') or (name.startswith('pulls/') and name.endswith('comments') and 'sort' in query):
            direction = query.get('direction', direction)
        items = [present(name, item) for item in items]
        return numbered_page(request, items if direction == 'asc' else items[::-1], 30, 100)

    @route(rf'PATCH {REPOSITORY}/issues/(\d+)')
    def update_issue(self, request, number):
        return Reply(200, {**self.stamp(int(number)), 'title': self.assign('title', request.json()['title'])})


def present(name, item):
    """A review has only submitted_at. A release's created_at is the date of its commit [1]."""
    if name.endswith('reviews'):
        kept = {field: value for field, value in item.items() if field not in ('created_at', 'updated_at', 'number')}
        return {**kept, 'state': 'COMMENTED', 'submitted_at': item['created_at']}
    if name == 'releases':
        return {**item, 'draft': False, 'created_at': COMMIT_DATE, 'published_at': item['created_at']}
    return item
