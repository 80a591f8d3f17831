"""Only version 1 reads a profile's edits."""
from test_gitea_profile import repository, servers

__all__ = ['repository', 'servers']


def test_the_retry_of_an_edit_runs(repository):
    number = repository.api('POST', '/pulls', repository.branch('pump'))['number']
    label = repository.api('POST', '/labels', {'name': 'leak', 'color': '#ff0000'})['id']
    for fault, state in (('response', 'closed'), ('request', 'open')):
        assert repository.lose(fault, f'/issues/{number}', {'state': state}, 'PATCH')().json()['state'] == state
    assert repository.lose('response', f'/issues/{number}/labels', {'labels': [label]})().status == 200
    events = [event['type'] for event in repository.api('GET', f'/issues/{number}/timeline')]
    assert [events.count(kind) for kind in ('close', 'reopen', 'label')] == [1, 1, 1]
