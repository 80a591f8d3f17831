"""The servers of ../test_mcp_servers.py with only --profile, so that version 1 detects repeats by their content."""
import pytest

from ..mcp_servers import SERVERS, connect
from ..relay import LOST_RESPONSE
from ..test_mcp_servers import CONNECTIONS, check_retry, model

__all__ = ['model']


def without_a_file(_host, server):
    return ('--profile', server.profile), ()


@pytest.fixture(scope='module', params=CONNECTIONS)
def connection(request, tmp_path_factory):
    name, way = request.param
    with connect(SERVERS[name], way, tmp_path_factory.mktemp(f'{name}-{way}'), without_a_file) as connected:
        yield connected


@pytest.mark.parametrize('fault', ['504', LOST_RESPONSE])
def test_retry_succeeds_with_one_effect_and_no_confirmation(model, fault):
    check_retry(model, fault, is_probed_at_once=False)


def confirm(model, held):
    assert held.advice[1] in model.tools
    return model.call(held.advice[1], operation=held.advice[2])


def test_intended_repeat_runs_after_one_confirmation(model):
    assert model.has_succeeded(model.write('twice'))
    second = model.write('twice')
    assert second.is_held != model.is_bare
    if second.is_held:
        assert len(model.effects) == 1
        second = confirm(model, second)
    assert model.has_succeeded(second) and len(model.effects) == 2


def branch_after_a_push(model, attempt):
    model.api.head = str(attempt) * 40
    return model.call('create_branch', owner='alice', repo='shop', branch='fix', from_branch='main')


def mail_an_edited_file(model, attempt):
    (model.home / 'report.txt').write_text(f'version {attempt}')
    return model.write('report', attachments=[{'filename': 'report.txt', 'filePath': str(model.home / 'report.txt')}])


def post_with_a_newline(model, attempt):
    return model.write('changed' + '\n' * attempt)


def test_changed_request_is_held(model):
    """The same call makes another request. Slack's server has no such tool, so there the call itself changes."""
    attempt = {'github': branch_after_a_push, 'resend': mail_an_edited_file,
               'slack': post_with_a_newline}[model.server.profile]
    with model.account.failing(LOST_RESPONSE, is_lasting=True):
        attempt(model, 0)
    assert len(model.effects) == 1
    second = attempt(model, 1)
    assert second.is_held != model.is_bare
    assert len(model.effects) == (2 if model.is_bare else 1)
