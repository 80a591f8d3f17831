"""The github profile, against responses in the shapes of GitHub's REST description and GraphQL schema."""
import json

import pytest

from harness.gate import Gate, config
from harness.rules import MEDIA, said
from harness.upstream import answer, behaviour
from harness.waiting import eventually

OTHER = {'id': 1, 'body': 'Looks good.', 'tag_name': 'v1', 'url': 'other'}


@pytest.fixture(scope='module')
def gate(tmp_path_factory, upstream, file_version):
    gate = Gate(tmp_path_factory.mktemp('github'),
                config=config({'url': upstream.url, 'profile': 'github'}, undeclared='keyed'),
                version=file_version).start()
    yield gate
    gate.stop()


@pytest.fixture
def repo(number):
    return f'/repos/o/r{number}'


def serve_list(upstream, path, listed, stored=lambda fields: fields):
    """Each write loses its response. Returns the items."""
    items = [OTHER]

    def serve(exchange):
        if exchange.request.method == 'GET':
            return said(items)(exchange)
        items.append({'id': len(items) + 1, **stored(exchange.request.json())})
        exchange.close()
    for each in {path, listed}:
        upstream.always(each, behaviour(serve))
    return items


@pytest.mark.parametrize('base, path, listed, status', [
    ('', '/pulls/7/reviews', '/pulls/7/reviews', 200), ('', '/pulls/7/reviews/2/events', '/pulls/7/reviews', 200),
    ('', '/pulls/7/comments', '/pulls/7/comments', 201), ('', '/pulls/7/comments/1/replies', '/pulls/7/comments', 201),
    ('', '/releases', '/releases', 201), ('/api/v3', '/releases', '/releases', 201)])
def test_a_lost_rest_response_is_recovered(gate, upstream, repo, token, base, path, listed, status):
    items = serve_list(upstream, base + repo + path, base + repo + listed)
    request = {'body': 'Looks good.', 'tag_name': 'v1'}
    response = eventually(lambda: (r := gate.post(base + repo + path, token, json=request)).status == status and r)
    assert (response.json(), len(items)) == ({'id': 2, **request}, 2)


def test_a_release_is_recovered_with_generated_notes_after_its_body(gate, upstream, repo, token):
    path = repo + '/releases'
    serve_list(upstream, path, path, lambda fields: {**fields, 'body': fields['body'] + '\n\n## Changes'})
    request = {'tag_name': 'v2', 'body': 'Faster.', 'generate_release_notes': True}
    response = eventually(lambda: (r := gate.post(path, token, json=request)).status == 201 and r)
    assert response.json()['body'] == 'Faster.\n\n## Changes'


@pytest.mark.parametrize('path, fields', [
    ('/releases', {'tag_name': 'v1', 'generate_release_notes': True}),
    ('/pulls/7/reviews', {'event': 'APPROVE', 'body': ''}),
    ('/pulls', {'issue': 7, 'head': 'fix', 'base': 'main'})])
def test_a_missing_body_is_not_created_and_nothing_is_guessed(gate, upstream, repo, token, path, fields):
    items = serve_list(upstream, repo + path, repo + path)
    assert [gate.post(repo + path, token, json=fields).state for _ in range(2)] == ['unknown'] * 2
    assert items == [OTHER, {'id': 2, **fields}]


def mutation(name, selection='clientMutationId', **fields):
    return {'query': f'mutation($input: Input!) {{ {name}(input: $input) {{ {selection} }} }}',
            'variables': {'input': fields}}


@pytest.mark.parametrize('name, parent, selection, result', [
    ('addPullRequestReview', 'pullRequestId', 'clientMutationId', {'clientMutationId': None}),
    ('addPullRequestReview', 'pullRequestId', 'pullRequestReview { id }', {'pullRequestReview': {'id': 2}}),
    ('submitPullRequestReview', 'pullRequestReviewId', 'pullRequestReview { id }', {'pullRequestReview': {'id': 2}}),
    ('addPullRequestReviewThread', 'pullRequestReviewId', 'thread { id }', {'thread': {'id': 2}}),
    ('addPullRequestReviewThread', 'pullRequestReviewId', 'thread { comments(first: 1) { nodes { body } } }',
     {'thread': {'comments': {'nodes': [{'body': 'Looks good.'}]}}}),
    ('addPullRequestReviewThreadReply', 'pullRequestReviewThreadId', 'comment { url }', {'comment': {'url': 'mine'}})])
def test_a_recovered_mutation_has_only_the_selected_fields(gate, upstream, token, name, parent, selection, result):
    """gh and GitHub's MCP server select different fields, and their library rejects any other."""
    items = [OTHER]

    def serve(exchange):
        request = exchange.request.json()
        if 'input' in request['variables']:
            items.append({'id': 2, 'url': 'mine', 'body': request['variables']['input']['body']})
            return exchange.close()
        assert request['variables']['id'] == 'P_1'
        is_thread = 'reviewThreads' in request['query']
        nodes = [{'id': item['id'], 'comments': {'nodes': [item]}} if is_thread else item for item in items]
        node = {'list': {'nodes': nodes, 'pageInfo': {'hasNextPage': False, 'endCursor': 'end'}}}
        said({'data': {'node': {'pullRequest': node} if parent == 'pullRequestReviewId' else node}})(exchange)
    upstream.always('/graphql', behaviour(serve))
    request = mutation(name, selection, body='Looks good.', **{parent: 'P_1'})
    assert eventually(lambda: gate.post('/graphql', token, json=request).json().get('data')) == {name: result}
    assert len(items) == 2


@pytest.mark.parametrize('name', ['createIssue', 'createPullRequest', 'createDiscussion'])
@pytest.mark.parametrize('error, states', [
    ({'type': 'UNPROCESSABLE', 'message': 'was submitted too quickly'}, ['queued', 'completed']),
    ({'type': 'RATE_LIMITED', 'message': 'API rate limit exceeded'}, ['queued', 'completed']),
    ({'type': 'FORBIDDEN', 'message': 'Resource not accessible by integration'}, ['failed', 'failed']),
    ({'message': 'Something went wrong while executing your query.'}, ['unknown', 'unknown'])])
@pytest.mark.idempotency_keys
def test_graphql_errors_are_classified_by_their_type(gate, upstream, token, name, error, states):
    upstream.always('/graphql', said({'data': {name: {'clientMutationId': None}}}))
    upstream.plan('/graphql', said({'data': {name: None}, 'errors': [{**error, 'path': [name]}]}))
    assert [gate.post('/graphql', token, json=mutation(name, title=token)).state for _ in range(2)] == states


@pytest.mark.parametrize('status, headers, body, retry', [
    (403, [('x-ratelimit-remaining', '0')], {}, 201), (403, [('retry-after', '0')], {}, 201),
    (403, [], {'message': 'You have exceeded a secondary rate limit.'}, 201),
    (422, [], {'message': 'Validation Failed', 'errors': [{'message': 'was submitted too quickly'}]}, 201),
    (403, [('x-ratelimit-remaining', '9')], {'message': 'Resource not accessible by integration'}, 403)])
@pytest.mark.idempotency_keys
def test_a_rate_limit_is_not_stored_as_the_result(gate, upstream, repo, token, status, headers, body, retry):
    upstream.plan(repo + '/issues', answer(status, headers=[*MEDIA, *headers], body=json.dumps(body).encode()))
    assert [gate.post(repo + '/issues', token, json={'title': 'Leak'}).status for _ in range(2)] == [status, retry]
