"""The recovery tests of ../test_gitea.py, with examples/gitea.yaml of release 0.2.0."""
import pytest

from test_gitea import (
    gitea,
    relay,
    repository,
    test_a_similar_issue_is_not_mistaken_for_a_lost_request,
    test_octokits_own_retries_recover_a_lost_response,
)

__all__ = ['gitea', 'relay', 'repository', 'test_a_similar_issue_is_not_mistaken_for_a_lost_request',
           'test_octokits_own_retries_recover_a_lost_response']


@pytest.fixture
def gateway(start_example, relay):
    return start_example('gitea', relay, 'tests/blackbox/upgrade/examples-0.2.0', tokens={'max_wait': '10s'})
