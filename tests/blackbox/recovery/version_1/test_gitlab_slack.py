"""The cases of ../test_gitlab_slack.py that only version 1 has."""
import pytest

from harness.upstream import drop

from ..test_gitlab_slack import FORM


@pytest.mark.parametrize('method, path, body, runs_again', [
    ('PUT', 'issues/1', {'state_event': 'close'}, True), ('POST', 'merge_requests/1/approve', {}, True),
    ('PUT', 'merge_requests/1/merge', {}, True), ('PUT', 'issues/1', {'description': 'a\n/spend 1h'}, False),
    ('PUT', 'merge_requests/1/notes/2', {'body': '/spend 1h'}, False),
    ('PUT', 'issues/1', {'description': 'See /etc/hosts'}, True),
    ('PUT', 'issues/1?description=a%0A/spend+1h', {}, False), ('PUT', 'issues/1?description=a', {}, True),
    ('PUT', 'repository/files/a%2Fb', {'content': 'a'}, False)])
def test_only_a_plain_gitlab_edit_runs_again(start_gate, upstream, number, method, path, body, runs_again):
    gate, api = start_gate(upstream, options=['--profile', 'gitlab']), upstream
    path = f'/api/v4/projects/{number}/{path}'
    target, path = path, path.partition('?')[0]
    api.plan(path, drop())
    statuses = [gate.request(method, target, json=body).status for _ in range(2)]
    assert (statuses, api.effects(path)) == (([504, 201], 2) if runs_again else ([504, 409], 1))


@pytest.mark.parametrize('method, effects', [('chat.update', 2), ('bookmarks.add', 1)])
def test_only_a_plain_slack_edit_runs_again(start_gate, upstream, number, method, effects):
    gate, api = start_gate(upstream, options=['--profile', 'slack']), upstream
    before = api.mark()
    api.plan(f'/api/{method}', drop())
    for _ in range(2):
        gate.post(f'/api/{method}', body=f'channel=C1&ts={number}'.encode(), headers=FORM)
    assert api.effects(f'/api/{method}', before) == effects
