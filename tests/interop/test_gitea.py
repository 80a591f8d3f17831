"""Octokit creates issues in real Gitea through examples/gitea.yaml. Issues are counted in Gitea.

A relay between the gateway and Gitea loses or delays the responses to writes.
"""
import subprocess
import uuid

import pytest

from harness.rules import resolve
from harness.upstream import Hold, Upstream, behaviour, drop, held
from harness.waiting import eventually
from servers import Gitea

SET_BY_RELAY = ('connection', 'content-length', 'date', 'transfer-encoding')


@pytest.fixture(scope='module')
def relay():
    server = Upstream()
    yield server
    server.stop()


@pytest.fixture(scope='module')
def gitea(relay):
    with Gitea(relay.url) as server:
        relay.default = forward(server)
        yield server


def forward(gitea, instead=None):
    """Forward a request to Gitea, then relay its response or run the behaviour `instead`."""
    def act(exchange):
        request = exchange.request
        response = gitea.request(request.method, request.target, request.headers, request.body)
        if instead:
            instead(exchange)
        else:
            headers = [(name, value) for name, value in response.headers if name.lower() not in SET_BY_RELAY]
            exchange.answer(response.status, headers, response.body)
    return behaviour(act)


@pytest.fixture
def gateway(start_example, relay):
    # By default, the retry of a lost request would wait for most of the profile's `settle`.
    return start_example('gitea', relay, tokens={'max_wait': '10s'})


class Repository:
    def __init__(self, gitea, driver, gateway):
        self.gitea, self.driver, self.gateway = gitea, driver, gateway
        self.name = gitea.api('POST', '/user/repos', {'name': uuid.uuid4().hex})['name']
        self.issues = f'/repos/alice/{self.name}/issues'
        self.path = f'/api/v1{self.issues}'

    def create(self, key, title='Pump leaks', retries=0, **params):
        params = {'owner': 'alice', 'repo': self.name, 'title': title, 'body': 'Seen at 09:00.', **params}
        return self.driver.call('octokit', 'createIssue', self.gateway, self.gitea.token, key, params, retries=retries)

    def titles(self, query=''):
        return sorted(issue['title'] for issue in self.gitea.api('GET', f'{self.issues}?state=all&q={query}'))

    def wait_indexed(self):
        eventually(lambda: self.titles('Pump'), 60, 'a search hit')


@pytest.fixture
def repository(gitea, driver, gateway):
    return Repository(gitea, driver, gateway)


def test_a_completed_issue_replays_after_a_kill(repository, gateway):
    issue = repository.create('key').value()
    gateway.kill9()
    gateway.restart()
    assert repository.create('key').value() == issue
    assert repository.titles() == ['Pump leaks']


def test_octokits_own_retries_recover_a_lost_response(repository, relay, gitea):
    # The request names labels and assignees by ID or name, but Gitea returns them as objects.
    label = gitea.api('POST', f'/repos/alice/{repository.name}/labels', {'name': 'bug', 'color': '#ff0000'})
    relay.plan(repository.path, forward(gitea, drop()))
    issue = repository.create('key', retries=5, labels=[label['id']], assignees=['alice']).value()
    assert (issue['number'], issue['title']) == (1, 'Pump leaks')
    assert repository.titles() == ['Pump leaks']


def test_concurrent_retries_create_one_issue_per_key(repository):
    titles = ['Fan', 'Pump', 'Valve']
    calls = [(title, repository.create(title, title)) for _ in range(8) for title in titles]
    for title, call in calls:
        assert call.value()['title'] == title
    assert repository.titles() == titles


def test_concurrent_retries_of_a_lost_response(repository, relay, gitea):
    relay.plan(repository.path, forward(gitea, drop()))
    calls = [repository.create('key', retries=5) for _ in range(8)]
    assert [call.value()['number'] for call in calls] == [1] * 8
    assert repository.titles() == ['Pump leaks']


def test_a_kill_after_gitea_created_the_issue(repository, gateway, relay, gitea):
    hold = Hold()
    relay.plan(repository.path, forward(gitea, held(hold, drop())))
    call = repository.create('key', retries=5)
    hold.wait_entered(60)
    gateway.kill9()
    hold.release()
    gateway.restart()
    assert call.value()['number'] == 1
    assert repository.titles() == ['Pump leaks']


def test_a_similar_issue_is_not_mistaken_for_a_lost_request(repository, gateway, relay, gitea):
    gitea.api('POST', repository.issues, {'title': 'Pump leaks in hall 2', 'body': 'Seen at 09:00.'})
    repository.wait_indexed()
    relay.plan(repository.path, drop(works=False))
    for _ in range(2):
        error = repository.create('key').error()
        assert error['code'] == 'outcome-unknown'
    assert relay.last(repository.path).method == 'GET', 'the probe did not run'
    assert repository.titles() == ['Pump leaks in hall 2']

    resolve(gateway, error['headers']['operation-id'], 'did-not')
    assert repository.create('key').value()['number'] == 2
    assert repository.titles() == ['Pump leaks', 'Pump leaks in hall 2']


def test_another_key_and_spelling_of_the_owner_reuse_the_issue(repository):
    assert repository.create('first').value() == repository.create('second', owner='Alice').value()
    assert repository.titles() == ['Pump leaks']


def test_the_same_token_under_another_scheme(repository, gateway, gitea):
    repository.create('key').value()    # Octokit sends "token …"
    response = gateway.post(repository.path, 'key', account=f'Bearer {gitea.token}',
                            json={'title': 'Pump leaks', 'body': 'Seen at 09:00.'})
    assert response.slug == 'other-caller'
    assert repository.titles() == ['Pump leaks']


def test_pagination_stays_on_the_gateway(repository, gateway, gitea, driver):
    for number in range(5):
        gitea.api('POST', repository.issues, {'title': f'Issue {number}'})
    pages = driver.call('octokit', 'listIssuePages', gateway, gitea.token,
                        {'owner': 'alice', 'repo': repository.name, 'limit': 2}).value()
    assert [len(page['data']) for page in pages] == [2, 2, 1]
    assert {page['url'].partition('?')[0] for page in pages} == {f'http://127.0.0.1:{gateway.port}{repository.path}'}


def test_git_clone_needs_no_key(gateway, gitea, tmp_path):
    gitea.api('POST', '/user/repos', {'name': 'cloned', 'auto_init': True, 'readme': 'Default'})
    subprocess.run(['git', 'clone', '--quiet', f'http://127.0.0.1:{gateway.port}/alice/cloned.git'],
                   cwd=tmp_path, env={'HOME': str(tmp_path)}, check=True, timeout=120)
    assert (tmp_path / 'cloned' / 'README.md').is_file()
