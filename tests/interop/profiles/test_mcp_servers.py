"""A model retries the failed calls of real MCP servers: bare, and wrapped with a profile in each of the three ways.

The tests of one server and way share its process, so use `--dist loadgroup` with `-n`.
"""
import pytest

from .apis.base import Reply
from .mcp_servers import SERVERS, WAYS, connect
from .relay import LOST_RESPONSE

TOO_MANY = Reply(429, {'ok': False, 'error': 'ratelimited', 'message': 'Slow down.'}, {'Retry-After': '1'})
MARKS = {'options': [pytest.mark.version_1('a command without a file follows version 1')]}


@pytest.fixture(scope='module', params=[
    pytest.param((name, way), id=f'{name}-{way}',
                 marks=[pytest.mark.xdist_group(f'mcp-{name}-{way}'), *MARKS.get(way, ())])
    for name in SERVERS for way in WAYS])
def connection(request, tmp_path_factory, file_version):
    name, way = request.param
    with connect(SERVERS[name], way, tmp_path_factory.mktemp(f'{name}-{way}'), file_version.number) as model:
        yield model


@pytest.fixture
def model(connection):
    connection.forget()
    return connection


def times_out(model):
    """The API executes the write, and its load balancer answers."""
    def fault(request):
        model.api.respond(request)
        return Reply(504, {'message': 'Gateway Timeout'})
    return fault


@pytest.mark.parametrize('fault', ['504', LOST_RESPONSE])
def test_retry_succeeds_with_one_effect_and_no_confirmation(model, fault, file_version):
    """The fault lasts for the whole call, or the gateway's own resend to Resend would hide it from the model."""
    with model.account.failing(times_out(model) if fault == '504' else fault, is_lasting=True):
        first = model.write(fault)
    is_probed_at_once = file_version.number == 2 and not model.is_bare and model.server.profile != 'resend'
    assert len(model.effects) == 1 and model.has_succeeded(first) == is_probed_at_once
    assert model.has_succeeded(model.write(fault))
    assert len(model.effects) == (2 if model.is_bare else 1)


def test_retry_after_429_is_sent_again(model):
    with model.account.failing(lambda request: TOO_MANY, is_lasting=True):
        model.write('limited')
    assert not model.effects
    assert model.has_succeeded(model.write('limited')) and len(model.effects) == 1


@pytest.mark.version_1('repeats are detected by content')
def test_intended_repeat_runs_after_one_confirmation(model):
    assert model.has_succeeded(model.write('twice'))
    second = model.write('twice')
    assert second.is_held != model.is_bare
    if second.is_held:
        assert len(model.effects) == 1
        second = model.confirm(second)
    assert model.has_succeeded(second) and len(model.effects) == 2


def branch_after_a_push(model, attempt):
    model.api.head = str(attempt) * 40
    return model.call('create_branch', owner='alice', repo='shop', branch='fix', from_branch='main')


def mail_an_edited_file(model, attempt):
    (model.home / 'report.txt').write_text(f'version {attempt}')
    return model.write('report', attachments=[{'filename': 'report.txt', 'filePath': str(model.home / 'report.txt')}])


def post_with_a_newline(model, attempt):
    return model.write('changed' + '\n' * attempt)


@pytest.mark.version_1('repeats are detected by content')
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
