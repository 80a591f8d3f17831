"""Version 1 tool calls keep their outcomes under a version 2 file. See tool_calls.py."""
import pytest

from harness.postgres import ON_POSTGRES

from .stored_v1 import recorded
from .test_stored_writes import KEYED, begin
from .tool_calls import ARCHIVE, TASK, UNCLEAR, call

pytestmark = pytest.mark.skipif(ON_POSTGRES, reason='it was recorded on SQLite')


@pytest.fixture
def site(tmp_path, name):
    with recorded(tmp_path, name, archive=ARCHIVE) as site:
        yield site


@pytest.mark.parametrize('name', ['remote-task'])
def test_handle_of_a_task_is_replayed_unchanged(site):
    begin(site, KEYED)
    assert call(site)['result'] == TASK and not site.upstream.effects()


@pytest.mark.parametrize('name', ['remote-unclear'])
def test_unclear_response_is_hidden_from_another_credential(site):
    begin(site, KEYED)
    assert UNCLEAR in str(call(site))
    site.client.headers['Authorization'] = 'Bearer bob'
    result = call(site)['result']
    assert result['isError'] and UNCLEAR not in str(result) and not site.upstream.effects()
