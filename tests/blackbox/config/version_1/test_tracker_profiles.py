"""The cases of ../test_tracker_profiles.py that only version 1 has."""
import pytest

from harness.upstream import drop


@pytest.mark.parametrize('update, attempts', [({'labels': [{'add': 'x'}]}, 2), ({'comment': [{'add': {}}]}, 1)])
@pytest.mark.parametrize('method, suffix', [('PUT', ''), ('POST', '/transitions')])
def test_a_jira_edit_runs_again_unless_it_adds_a_comment(start_gate, upstream, number, method, suffix, update,
                                                         attempts):
    jira = start_gate(upstream, options=['--profile', 'jira'])
    path = f'/rest/api/3/issue/OPS-{number}{suffix}'
    upstream.plan(path, drop())
    for _ in range(2):
        jira.request(method, path, json={'update': update})
    assert upstream.effects(path) == attempts
