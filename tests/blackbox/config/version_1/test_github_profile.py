"""The cases of ../test_github_profile.py that only version 1 has."""
import pytest

from harness.rules import said
from harness.upstream import drop

from .. import test_github_profile
from ..test_github_profile import mutation

repo = test_github_profile.repo


@pytest.mark.parametrize('method, path, body, runs', [
    ('PATCH', '/issues/7', {'state': 'closed'}, 2), ('POST', '/issues/7/labels', {'labels': ['bug']}, 2),
    ('POST', None, mutation('closeIssue', issueId='I_1'), 2), ('POST', None, mutation('mergePullRequest'), 2),
    ('POST', '/actions/runs/1/rerun', {}, 1), ('POST', None, mutation('createRepository'), 1)])
def test_only_the_retry_of_an_edit_runs(start_gate, upstream, repo, method, path, body, runs):
    gate = start_gate(upstream, options=['--profile', 'github'])
    path, mark = repo + path if path else '/graphql', upstream.mark()
    upstream.always(path, said({'data': {'edit': {}}}))
    upstream.plan(path, drop())
    for _ in range(2):
        gate.request(method, path, json=body)
    assert upstream.effects(path, since=mark) == runs
