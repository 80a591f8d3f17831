"""The jira and linear profiles, and what a profile's additions may do to an existing configuration."""
import json
import re

import pytest

from harness.gate import ROOT, Gate, command, config
from harness.rules import ruled, said
from harness.upstream import answer, behaviour
from harness.waiting import eventually

from .trackers import LOST_REQUEST, LOST_RESPONSE, JiraComments, LinearIssues, linear_error

CREATE = 'mutation($input: IssueCreateInput!) { issueCreate(input: $input) { success issue { id } } }'
MERGE_REQUESTS = '/api/v4/projects/1/merge_requests'  # its action is not in the baseline


def serve_profile(name):
    @pytest.fixture(scope='module')
    def serve(tmp_path_factory, upstream, file_version):
        settings = config({'url': upstream.url, 'profile': name}, undeclared='keyed')
        gate = Gate(tmp_path_factory.mktemp(name), config=settings, version=file_version).start()
        yield gate
        gate.stop()
    return serve


jira, linear = serve_profile('jira'), serve_profile('linear')


@pytest.mark.parametrize('base, body', [('/rest/api/2', 'text'), ('/ex/jira/c-1/rest/api/3', {'type': 'doc'})])
@pytest.mark.business_keys
def test_a_jira_comment_is_found_among_later_ones(jira, upstream, number, base, body):
    """The client's text and its own property reach Jira unchanged."""
    path, own = f'{base}/issue/OPS-{number}/comment', {'key': 'sd.public.comment', 'value': {'internal': True}}
    api = JiraComments(upstream, path, LOST_RESPONSE)
    # It probes once before it answers.
    upstream.plan(path, behaviour(lambda exchange: api.serve(exchange)), answer(500, works=False))
    assert jira.post(path, json={'body': body, 'properties': [own]}).status == 504
    for _ in range(120):
        api.add(body=body)
    retry = jira.post(path, json={'body': body, 'properties': [own]})
    assert (retry.status, retry.json()['id'], len(api.items)) == (201, '1', 121)
    assert (api.items[0]['body'], api.items[0]['properties'][0]) == (body, own)


def create_issue(gate, title, token=None):
    wait = {'Prefer': 'wait=1'}  # a held retry would wait out the backoff
    return gate.post('/graphql', token, account=f'Bearer {title}', headers=wait,
                     json={'query': CREATE, 'variables': {'input': {'title': str(title)}}})


@pytest.mark.parametrize('faults, shows_items', [
    ([LOST_REQUEST], True),
    ([LOST_RESPONSE], False),
    ([LOST_RESPONSE, (400, linear_error('Sign in', 'authentication error', 'AUTHENTICATION_ERROR'))], False),
    ([LOST_REQUEST, (400, linear_error('Slow down', 'ratelimited', 'RATELIMITED'))], True),
])
@pytest.mark.business_keys
def test_a_linear_issue_is_resent_and_ends_as_its_real_result(linear, upstream, number, faults, shows_items):
    """Neither the conflict of a resend nor its refusal fails the write."""
    api, states = LinearIssues(upstream, '/graphql', *faults), []
    api.shows_items = shows_items

    def attempt():
        response = create_issue(linear, number)
        states.append(response.state)
        return response.state == 'completed' and response.json()
    result = eventually(attempt)
    assert [item['id'] for item in api.items] == [result['data']['issueCreate']['issue']['id']]
    assert set(states) == {'unknown', 'completed'}


def test_a_lost_linear_issue_is_resent_for_its_retry(linear, upstream, number):
    api = LinearIssues(upstream, '/graphql', LOST_REQUEST)
    first, retry = (create_issue(linear, number, f'key-{number}') for _ in range(2))
    assert (first.state, retry.operation, retry.state) == ('unknown', first.operation, 'completed')
    assert len(api.items) == 1


@pytest.mark.parametrize('status, refusal, state', [
    (400, linear_error('Slow down', 'ratelimited', 'RATELIMITED'), 'queued'),
    (200, linear_error('No', 'forbidden', 'FORBIDDEN'), 'failed'),
    (400, linear_error('Oops', 'internal error', 'INTERNAL_SERVER_ERROR'), 'unknown'),
])
@pytest.mark.idempotency_keys
def test_linear_errors_on_an_undeclared_mutation(linear, upstream, token, status, refusal, state):
    upstream.plan('/graphql', said(refusal, status))
    response = linear.post('/graphql', token, json={'query': 'mutation { projectCreate(input: {}) { success } }'})
    assert (response.status, response.json(), response.state) == (status, refusal, state)


@pytest.fixture
def configure(start_gate, upstream):
    return lambda profile, actions={}, **more: start_gate(
        config=ruled({'url': upstream.url, 'profile': profile}, actions, **more))


@pytest.mark.idempotency_keys
def test_additions_do_not_extend_an_allow_list(configure, upstream):
    """Base paths, reads and edits that 0.3.0 lacked stay denied, even if the file names no action."""
    gate, mark = configure('jira', undeclared='deny'), upstream.mark()
    routes = ['POST /rest/api/3/issue', 'POST /rest/api/3/search/jql', 'POST /ex/jira/c/rest/api/3/issue',
              'POST /rest/api/3/issue/watching', 'PUT /rest/api/3/issue/OPS-1']
    statuses = [gate.request(*route.split(), token=f'key-{n}', json={}).status for n, route in enumerate(routes)]
    assert statuses == [201, 201, 403, 403, 403]
    assert upstream.effects(since=mark) == 2


@pytest.mark.parametrize('actions, status', [({}, 403), ({'merge_requests.create': {}}, 201)])
@pytest.mark.idempotency_keys
def test_a_new_action_is_denied_until_it_is_named(configure, actions, status):
    gate = configure('gitlab', actions, undeclared='deny')
    assert gate.post(MERGE_REQUESTS, 'key', json={'title': 'x'}).status == status


@pytest.mark.parametrize('actions, more, name', [
    ({}, {}, 'merge_requests.create'),
    ({'mine': {'route': 'POST /api/v4/projects/{id}/{kind}'}}, {}, 'mine'),
    ({'merge_requests.create': {'route': 'POST /api/v4/projects/{id}/merge_requests'}}, {}, 'merge_requests.create'),
    ({}, {'reads': ['POST /api/v4/projects/{project}/merge_requests']}, None),
])
@pytest.mark.idempotency_keys
def test_a_new_action_yields_to_the_users_file(configure, upstream, token, actions, more, name):
    """An action that only shares its name gets nothing from the profile."""
    gate = configure('gitlab', actions, **more)
    response = gate.post(MERGE_REQUESTS, token, json={'title': 'x', 'description': 'y'})
    assert (response.operation and gate.operation(response.operation)['action']) == name
    assert (b'counterfoil' in upstream.last(MERGE_REQUESTS).body) == (not actions and not more)


def test_a_users_probe_is_not_mixed_with_a_later_one(configure, upstream, token):
    path = '/rest/api/3/issue/OWN-1/comment'
    gate = configure('jira', {'comments.create': {'probe': {'get': '/mine/{token}', 'found': {'status': 200}}}})
    assert gate.post(path, token, json={'body': 'x'}).status == 201 and upstream.last(path).json() == {'body': 'x'}


def test_a_rule_on_the_full_graphql_path_wins_over_a_base_path(start_gate, upstream, token):
    actions = {'all': {'route': 'POST /api/graphql', 'approval': {'when': 'always'}}}
    gate = start_gate(config=ruled({'url': upstream.url, 'profile': 'linear', 'base_paths': ['/api']}, actions))
    response = gate.post('/api/graphql', token, headers={'Prefer': 'wait=0'},
                         json={'query': CREATE, 'variables': {'input': {}}})
    assert (response.state, upstream.effects('/api/graphql')) == ('awaiting_approval', 0)


def test_an_action_on_the_full_path_wins_over_a_base_path(configure, token):
    gate = configure('jira', {'mine': {'route': 'POST /{a}/{b}/{c}/rest/api/3/issue'}})
    assert gate.operation(gate.post('/ex/jira/c/rest/api/3/issue', token).operation)['action'] == 'mine'


@pytest.mark.parametrize('profile, actions, is_valid', [
    ('linear', {'issues.create': {'failed_when': None, 'marker': None, 'probe': None}}, True),
    ('gitlab', {'issues.create': {'marker': {'create': None}}}, True),
    ('slack', {'chat.postMessage': {'unknown_fields': 'refuse'}}, True),
    ('linear', {'issues.create': {'failed_whem': None}}, False),
])
def test_an_override_of_an_earlier_version_still_loads(tmp_path, profile, actions, is_valid):
    (tmp_path / 'gate.yaml').write_text(ruled({'profile': profile}, actions, version=2))
    assert json.loads(command('config', 'check', 'gate.yaml', '--json', cwd=tmp_path).stdout)['ok'] == is_valid


def test_every_profile_keeps_its_baseline():
    """An entry that is renamed would be denied where it was allowed."""
    lines = (ROOT / 'src/config/profiles/baseline.txt').read_text().splitlines()
    entries = [re.sub(r' probe$|( \w{16})? digest .*', '', line).split(' ', 1)
               for line in lines if not line.startswith('#')]
    assert [entry for name, entry in entries if entry not in (ROOT / 'profiles' / f'{name}.yaml').read_text()] == []
