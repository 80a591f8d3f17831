"""GitHub's GraphQL API, for one repository with the issue I_1, the discussion D_1 and the pull request PR_1.

[1] https://github.com/octokit/graphql-schema
[2] https://github.com/cli/cli/issues/4801
[3] https://docs.github.com/en/graphql/overview/rate-limits-and-query-limits-for-the-graphql-api
"""
from . import graphql
from .base import LONG_TEXT, Api, Reply, cursor_page, now, route


def error(kind, message):
    """Errors have status 200, a type and a null result [2]."""
    def reply(request):
        field = graphql.first_field(request.json())
        return Reply(200, {'data': {field: None}, 'errors': [{'type': kind, 'path': [field], 'message': message}]})
    return reply


class GitHubGraphQL(Api):
    RATE_LIMITS = {
        'primary': Reply(200, {'errors': [{'type': 'RATE_LIMITED', 'message': 'API rate limit exceeded'}]},
                         {'X-RateLimit-Remaining': '0'}),  # [3]
        'too-quickly': error('UNPROCESSABLE', 'was submitted too quickly'),  # [2]
    }
    REFUSALS = {
        'FORBIDDEN': error('FORBIDDEN', 'Resource not accessible by integration'),
        'NOT_FOUND': error('NOT_FOUND', 'Could not resolve to a node with the global id'),
        'modified': error('UNPROCESSABLE', 'Base branch was modified. Review and try the merge again.'),
    }
    FILLER = {'title': 'Another', 'body': LONG_TEXT}

    def stamp(self, number):
        return {'id': f'N_{number}', 'number': number, 'url': f'https://github.test/alice/shop/N_{number}', 'body': '',
                'createdAt': now('seconds'), 'updatedAt': now('seconds'), 'submittedAt': now('seconds')}

    def is_write(self, request):
        return graphql.is_mutation(request.json())

    @route('POST /graphql')
    def execute(self, request):
        root = {  # [1]
            'node': self.node,
            'repository': self.repository,
            'createIssue': lambda input: {'issue': self.create('issues', **input)},
            'addComment': lambda input: {'commentEdge': {'node': self.create('comments', **input)}},
            'addPullRequestReview': lambda input: {'pullRequestReview': self.create('reviews', **input)},
            'createDiscussion': lambda input: {'discussion': self.create('discussions', **input)},
            'addDiscussionComment': lambda input: {'comment': self.create('comments', **input)},
            'createPullRequest': self.create_pull,
            'mergePullRequest': self.merge_pull,
            'updateIssue': lambda input: {'issue': {'id': input['id'], 'title': self.assign('title', input['title'])}},
        }
        try:
            return Reply(200, {'data': graphql.execute(root, request.json())})
        except graphql.FieldError as refusal:
            return error('UNPROCESSABLE', str(refusal))(request)

    def create_pull(self, input):
        if any(pull.get('headRefName') == input['headRefName'] for pull in self.lists['pullRequests']):
            raise graphql.FieldError('A pull request already exists for alice:fix.')
        return {'pullRequest': self.create('pullRequests', **input)}

    def merge_pull(self, input):
        if self.lists['merges']:
            raise graphql.FieldError('Pull Request is not mergeable')
        return {'pullRequest': {'id': input['pullRequestId'], 'mergeCommit': self.create('merges')}}

    def repository(self, owner, name):
        """What gh reads before it writes."""
        return {**self.node('R_1'), 'name': name, 'owner': {'login': owner}, 'hasIssuesEnabled': True,
                'defaultBranchRef': {'name': 'main'}, 'issueOrPullRequest': lambda number: self.node('I_1'),
                'viewerPermission': 'WRITE', 'pullRequest': lambda number: self.node('PR_1')}

    def node(self, id):
        kind, lists = {'R_1': ('Repository', ('issues', 'pullRequests', 'discussions')),
                       'I_1': ('Issue', ('comments',)), 'D_1': ('Discussion', ('comments',)),
                       'PR_1': ('PullRequest', ('comments', 'reviews'))}[id]
        return {'__typename': kind, 'id': id, **{name: self.connection(name) for name in lists}}

    def connection(self, name):
        """Oldest first unless ordered otherwise, with up to 100 nodes from either end [1], [3]."""
        def read(first=None, after=None, last=None, before=None, orderBy=None, **filters):
            assert 1 <= (first or last) <= 100
            items = self.lists[name][::-1] if (orderBy or {}).get('direction') == 'DESC' else self.lists[name]
            if first:
                nodes, cursor = cursor_page(items, after, first)
                return {'nodes': nodes, 'pageInfo': {'hasNextPage': bool(cursor), 'endCursor': cursor}}
            nodes, cursor = cursor_page(items[::-1], before, last)
            return {'nodes': nodes[::-1], 'pageInfo': {'hasPreviousPage': bool(cursor), 'startCursor': cursor}}
        return read
