"""What a task knows about particular APIs: targets, edits that it replays, and writes that run again."""
import concurrent.futures
import contextlib

import pytest

from harness.upstream import Hold, Upstream, answer, drop, held

from .test_task import json_answer, shared, start

pytestmark = pytest.mark.version_1('a task protects writes without an action')

__all__ = ['shared', 'start']

ASSETS = '/repos/o/r/releases/1/assets'
UPLOAD = ASSETS + '?name=app.zip'
MODES = pytest.mark.parametrize('mode', [(), ('--exact',)], ids=['default', 'exact'])


def message(channel, text):
    return {'channel': channel, 'text': text}


def mutation(name, field):
    return lambda target, text: {'query': f'mutation($input: Input!) {{ {name}(input: $input) {{ id }} }}',
                                 'variables': {'input': {field: target, 'title': text, 'body': text}}}


def profile(name, server):
    return '--profile', f'{name}=127.0.0.1:{server.port}'


@pytest.mark.parametrize('name, path, write', [
    ('slack', '/api/chat.postMessage', message),
    ('slack', '/api/chat.postEphemeral', message),
    ('slack', '/api/chat.scheduleMessage', message),
    ('github', '/graphql', mutation('addComment', 'subjectId')),
    ('github', '/graphql', mutation('createIssue', 'repositoryId')),
    ('github', '/graphql', mutation('addPullRequestReview', 'pullRequestId')),
    ('linear', '/graphql', mutation('commentCreate', 'issueId'))])
def test_different_write_is_held_only_for_the_same_target(start, plain, name, path, write):
    """The identical one is still replayed."""
    plain.always(path, json_answer(200, {'ok': True, 'ts': '1.1', 'data': {'result': {'id': 'a'}}}))
    result = start(*profile(name, plain)).send(path, write('A', 'Deployed'))
    second = start(*profile(name, plain))
    assert second.send(path, write('B', 'Deployed')) == result and len(plain.seen(path)) == 2
    assert 'possible repeat' in str(second.send(path, write('A', 'It is deployed')))
    assert second.send(path, write('A', 'Deployed')) == result and len(plain.seen(path)) == 2


@pytest.mark.parametrize('name, path, write', [
    ('resend', '/emails', lambda to, text: {'to': to, 'subject': text}),
    ('linear', '/graphql', mutation('issueCreate', 'teamId'))])
def test_wording_in_a_summary_is_no_target(start, plain, name, path, write):
    """These summaries show a subject or a title."""
    start(*profile(name, plain)).send(path, write('A', 'Deployed'))
    assert 'possible repeat' in str(start(*profile(name, plain)).send(path, write('A', 'It is deployed')))
    assert len(plain.seen(path)) == 1


def test_write_that_was_stored_without_a_target_holds_its_whole_route(start, plain):
    """So do the writes of release 0.4.0."""
    path = '/api/chat.postMessage'
    start().send(path, message('A', 'Deployed'))
    assert 'possible repeat' in str(start(*profile('slack', plain)).send(path, message('A', 'It is deployed')))
    assert len(plain.seen(path)) == 1


@MODES
def test_asset_is_replayed_and_holds_no_other(start, plain, mode):
    """The profile's other edits run again."""
    first, second = (start(*mode, *profile('github', plain)) for _ in range(2))
    result = first.send(UPLOAD)
    assert second.send(ASSETS + '?name=other.zip')[0] == 201
    assert second.send(UPLOAD) == result and len(plain.seen(ASSETS)) == 2
    assert first.send('/repos/o/r/issues/1/labels') != second.send('/repos/o/r/issues/1/labels')
    assert start(*mode, *profile('github', plain), '--idempotent', 'POST */assets').send(UPLOAD) != result
    assert len(plain.seen(ASSETS)) == 3


@pytest.mark.slow
@MODES
def test_asset_is_uploaded_again_after_a_fault(start, plain, mode):
    """Both in the same run and in the next. The upload that succeeds is replayed."""
    first, second, third = (start(*mode, *profile('github', plain)) for _ in range(3))
    plain.plan(ASSETS, answer(502), drop())
    assert first.send(UPLOAD)[0] == 502
    with pytest.raises(ConnectionError):
        first.send(UPLOAD)
    result = second.send(UPLOAD)
    assert result[0] == 201 and third.send(UPLOAD) == result and len(plain.seen(ASSETS)) == 3


@pytest.mark.parametrize('status, uploads', [(201, 1), (502, 2)])
def test_restart_waits_for_the_upload_of_a_killed_run(start, plain, status, uploads):
    """It sends the asset only if that upload fails."""
    first, second, hold = start(*profile('github', plain)), start(*profile('github', plain)), Hold()
    plain.plan(ASSETS, held(hold, json_answer(status, {'id': 7})))
    with contextlib.closing(first.begin(UPLOAD)):
        hold.wait_entered()
    with contextlib.closing(second.begin(UPLOAD)) as retry:
        assert second.send(ASSETS + '?name=other.zip')[0] == 201
        hold.release()
        assert retry.getresponse().status == 201 and len(plain.seen(ASSETS)) == uploads + 1


@pytest.mark.slow
@MODES
@pytest.mark.parametrize('deleted, status, uploads', [
    ('releases/assets/7', 204, 2), ('releases/assets/7', 502, 2), ('releases/1', 204, 2),
    ('releases/assets/7', 403, 1), ('releases/assets/8', 204, 1), ('issues/comments/7', 204, 1)])
def test_asset_that_was_deleted_on_another_host_is_uploaded_again(start, plain, request, mode, deleted, status,
                                                                  uploads):
    """GitHub takes uploads on a host of their own."""
    api = Upstream()
    request.addfinalizer(api.stop)
    first, second, third = (start(*mode, *profile('github', plain), *profile('github', api)) for _ in range(3))
    plain.plan(ASSETS, json_answer(201, {'id': 7}), json_answer(201, {'id': 9}))
    api.plan('/repos/o/r/' + deleted, answer(status, body=b''))
    first.send(UPLOAD)
    first.server = api
    assert first.send('/repos/o/r/' + deleted, method='DELETE')[0] == status
    assert second.send(UPLOAD) == third.send(UPLOAD) == (201, {'id': 7 if uploads == 1 else 9})
    assert len(plain.seen(ASSETS)) == uploads
    second.run.end()
    assert sum('sent again' in line for line in second.run.report) == uploads - 1


@pytest.mark.parametrize('mebibytes', [2, pytest.param(24, marks=pytest.mark.slow)])
def test_large_assets_are_replayed_and_never_refused_for_memory(start, plain, tmp_path, mebibytes):
    """At the larger size, the parallel uploads together exceed the memory budget."""
    def upload(attempt, name):
        return attempt.run.curl(f'{plain.url}{ASSETS}?name={name}', '--data-binary', f'@{tmp_path}/asset',
                                '-H', 'Content-Type: application/zip', '-H', f'Authorization: {attempt.token}')
    (tmp_path / 'asset').write_bytes(b'x' * (mebibytes << 20))
    first, second = (start('--exact', *profile('github', plain)) for _ in range(2))
    assert upload(first, 'a') == upload(second, 'a') and plain.effects() == 1
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        statuses = {status for status, _ in pool.map(upload, [second] * 12, range(12))}
    assert statuses == {201}, (second.run.end(), second.run.report)


MERGE = mutation('mergePullRequest', 'pullRequestId')('A', 'Fix')


@pytest.mark.parametrize('name, final, other, body', [
    ('gitea', '/api/v1/repos/o/r/pulls/1/merge', '/api/v1/repos/o/r/pulls/1/requested_reviewers', {}),
    ('github', '/graphql', '/graphql', MERGE),
    ('slack', '/api/chat.delete', '/api/reactions.add', {}),
    ('paypal', '/v1/billing/subscriptions/1/cancel', '/v1/billing/subscriptions/1/suspend', {}),
    ('square', '/v2/terminals/checkouts/1/cancel', '/v2/cards/1/disable', {}),
    ('square', '/v2/payments/1/complete', '/v2/subscriptions/1/cancel', {})])
def test_edit_is_replayed_only_if_nothing_undoes_it(start, plain, name, final, other, body):
    """A 5xx does not block it."""
    first, second = (start(*profile(name, plain)) for _ in range(2))
    plain.plan(final, answer(502))
    assert first.send(final, body)[0] == 502
    assert first.send(final, body) == second.send(final, body) and len(plain.seen()) == 2
    for each in first, second:
        each.send(other, mutation('closeIssue', 'issueId')('A', 'Done'))
    assert len(plain.seen()) == 4


@pytest.mark.parametrize('name, path, body, error', [
    ('github', '/graphql', MERGE, {'data': {'mergePullRequest': None}, 'errors': [{'type': 'UNPROCESSABLE'}]}),
    ('github', '/graphql', MERGE, {'data': None, 'errors': [{'message': 'Timeout'}]}),
    ('slack', '/api/chat.delete', {}, {'ok': False, 'error': 'cant_delete_message'})])
def test_final_edit_runs_again_after_an_error_with_status_200(start, plain, name, path, body, error):
    plain.plan(path, json_answer(200, error))
    assert [start(*profile(name, plain)).send(path, body)[0] for _ in range(2)] == [200, 201]


def test_repeatable_makes_a_task_replay_other_edits(start, plain):
    writes = [('/api/reactions.' + verb, {}, 'POST') for verb in ('add', 'remove', 'add')]
    writes += [('/api/merge', {}, 'PUT'), ('/api/branch', {}, 'DELETE')]
    patterns = [each for path, _, method in writes for each in ('--repeatable', f'{method} {path}')]
    first, second = (start('--exact', *profile('slack', plain), *patterns) for _ in range(2))
    assert [first.send(*each) for each in writes] == [second.send(*each) for each in writes]
    assert len(plain.seen()) == len(writes)


def test_upload_sessions_and_aws_reads_run_again_unless_guarded(start, plain):
    """Those that would create a second file or message are replayed."""
    # tests/vectors/request-kinds.json has more cases.
    def aws(service, *arguments):
        return '--aws-sigv4', f'aws:amz:us-east-1:{service}', '--user', 'id:secret', *arguments

    empty, data = ('-X', 'POST'), ('--json', '{}')
    runs = [start('--exact', '--guard', 'POST /guarded') for _ in range(2)]
    for target, arguments, times in [
            ('/bucket/key?uploads', empty, 2), ('/guarded?uploads', empty, 1), ('/posts?uploads=2', empty, 1),
            ('/1', aws('sqs', '-H', 'X-Amz-Target: AmazonSQS.ReceiveMessage', *data), 2)]:
        path = target.partition('?')[0]
        plain.always(path, answer(200))
        assert [each.run.curl(plain.url + target, *arguments)[0] for each in runs] == [200, 200], target
        assert plain.effects(path) == times, target


def test_unknown_start_of_an_upload_holds_only_its_own_run(start, plain):
    path, first, second = '/drive/items/7/createUploadSession', start(), start()
    plain.plan(path, answer(503))
    assert [each.send(path)[0] for each in (first, first, second, second)] == [503, 409, 201, 201]
    second.run.end()
    assert len(plain.seen(path)) == 3 and '--once' not in str(second.run.report)


@pytest.mark.parametrize('name, path, times', [
    ('paypal', '/v2/checkout/orders/1', 1), ('resend', '/emails/1', 1), ('github', '/repos/o/emails/issues/1', 2)])
def test_update_that_a_later_step_forbids_is_replayed(start, plain, name, path, times):
    assert all(start(*profile(name, plain)).send(path, method='PATCH')[0] < 300 for _ in range(2))
    assert len(plain.seen(path)) == times
