"""Operations that release 0.3.0 stored under a profile, after the profile has changed."""
import pytest

import harness.gate
from config.trackers import LOST_RESPONSE, LinearIssues
from harness.gate import Gate
from harness.waiting import eventually

pytestmark = pytest.mark.slow  # builds release 0.3.0

CREATE = {'query': 'mutation($input: IssueCreateInput!) { issueCreate(input: $input) { issue { id } } }',
          'variables': {'input': {'title': 'x'}}}


@pytest.fixture
def upgrade(tmp_path, api, released, monkeypatch):
    """Makes the request under the release, and returns its response and the upgraded gateway."""
    gates = []

    def run(profile, request):
        with monkeypatch.context() as patch:
            patch.setattr(harness.gate, 'BINARY', released)
            gates.append(Gate(tmp_path, api, options=['--profile', profile]).start())
        response = request(gates[0])
        gates[0].stop()
        return response, gates[0].start()
    yield run
    for gate in gates:
        gate.stop()


def test_a_write_that_has_gained_an_action_still_replays(upgrade, api, token):
    def request(gate):
        return gate.post('/ex/jira/c/rest/api/3/issue', token, json={'fields': {'summary': 'x'}})
    first, gate = upgrade('jira', request)
    retry = request(gate)
    assert (retry.outcome, retry.body, api.effects()) == ('replayed', first.body, 1)


def test_a_pending_linear_issue_is_still_recovered(upgrade, api, token):
    linear = LinearIssues(api, '/graphql', LOST_RESPONSE)
    linear.shows_items = False
    first, gate = upgrade('linear', lambda gate: gate.post('/graphql', token, json=CREATE))
    linear.shows_items = True
    assert first.state == 'unknown'
    # A retry can join the probe that the gateway began at its start, before the item was shown.
    eventually(lambda: gate.post('/graphql', token, json=CREATE).state == 'completed')
    assert len(linear.items) == 1
