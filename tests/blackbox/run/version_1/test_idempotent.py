"""run --idempotent, and the POST requests that are idempotent without it."""
import hashlib
import json
import signal
import uuid

import pytest

from harness.mcp import text
from harness.upstream import Hold, answer, drop, held
from harness.waiting import eventually

from .test_patterns import BODY, twice
from .test_task import shared, start
from .test_wrapped_servers import start as start_wrapper

__all__ = ['shared', 'start']

ADVICE = "only if running it twice is harmless, add --idempotent 'POST /pause'"
PAUSE = ('--idempotent', 'POST /pause')
DIGEST = hashlib.sha256(b'pack').hexdigest()


@pytest.fixture
def open_run(file_shell, plain):
    return lambda *options: file_shell.open('--host', f'127.0.0.1:{plain.port}', *options)


def beside_a_running_write(run, server, path, *arguments):
    """Returns the status and body of a request that is sent while an identical one runs."""
    hold, before = Hold(), len(server.seen(path))
    server.plan(path, held(hold))
    first = run.curl(*arguments, server.url + path, wait=False)
    eventually(lambda: len(server.seen(path)) > before)
    result = run.curl(*arguments, server.url + path)
    hold.release()
    assert first.communicate()[0].endswith('201')
    return result


def test_write_runs_again_after_a_fault_and_in_parallel(open_run, plain):
    """Nothing needs attention afterwards."""
    run = open_run(*PAUSE)
    for fault, status in ((answer(503), 503), (drop(), 0)):
        plain.plan('/pause', fault)
        assert twice(run, plain, 'POST', '/pause') == ([status, 201], 2)
    assert beside_a_running_write(run, plain, '/pause', *BODY)[0] == 201
    run.end()
    assert (run.report, len(plain.seen())) == ([], 6)


def test_write_runs_again_after_the_gateway_was_killed(shell, plain):
    """The first one was in flight."""
    run, hold = shell.open('--host', '127.0.0.1', *PAUSE), Hold()
    plain.plan('/pause', held(hold))
    first = run.curl(*BODY, plain.url + '/pause', wait=False)
    eventually(plain.seen)
    shell.stop_gateway(signal.SIGKILL)
    first.communicate()
    hold.release()
    assert run.curl(*BODY, plain.url + '/pause')[0] == 201 and len(plain.seen()) == 2


def test_write_with_a_key_is_resent_until_it_has_a_result(open_run, plain):
    """As under `edits`. A run without the option resends nothing."""
    run, request = open_run(*PAUSE), (*BODY, '-H', 'Idempotency-Key: pause-1', plain.url + '/pause')
    plain.plan('/pause', answer(503))
    assert run.curl(*request)[0] == 503
    assert open_run().curl(*request)[0] != 201 and len(plain.seen()) == 1
    assert [run.curl(*request)[0] for _ in range(2)] == [201, 201] and len(plain.seen()) == 2


def test_advice_gets_a_blocked_retry_through(open_run, plain):
    """The option applies to a write that is already unknown, and wins over --repeatable."""
    run = open_run()
    plain.plan('/pause', answer(503))
    run.curl(*BODY, plain.url + '/pause')
    status, problem = run.curl(*BODY, plain.url + '/pause')
    run.end()
    assert status == 409 and ADVICE in json.loads(problem)['detail'] and run.report[-1].endswith(ADVICE)
    assert twice(open_run(*PAUSE, '--repeatable', '*'), plain, 'POST', '/pause') == ([201, 201], 2)


@pytest.mark.parametrize('prefix, sent', [('pause-', 3), ('', 3), ('stripe-node-retry-', 4)])
def test_advice_gets_a_blocked_key_through(open_run, plain, prefix, sent):
    """A key that the caller may have chosen then gets its stored response."""
    run, request = open_run(), (*BODY, '-H', f'Idempotency-Key: {prefix}{uuid.uuid4()}', plain.url + '/pause')
    plain.plan('/pause', answer(503), drop())
    assert run.curl(*request)[0] == 503
    assert ADVICE in run.curl(*request)[1]
    run.end()
    assert run.report[-1].endswith(ADVICE)
    assert '--idempotent' not in open_run(*PAUSE, '--guard', '*').curl(*request)[1] and len(plain.seen()) == 1
    run = open_run(*PAUSE)
    assert [run.curl(*request)[0] for _ in range(3)] == [0, 201, 201] and len(plain.seen()) == sent


@pytest.mark.slow
def test_key_that_was_taken_over_outlives_its_first_operation(shell, plain):
    """The first one is resolved under a short retention, so only it is purged."""
    def open_with(retention, *options):
        settings = shell.configure(tokens={'retention': retention, 'tombstones': '0s'})
        return shell.open('--host', f'127.0.0.1:{plain.port}', *settings, *options)

    def operations():
        return [each['id'] for each in shell.ask('op', 'list')['operations']]
    request = (*BODY, '-H', 'Idempotency-Key: pause-1', plain.url + '/pause')
    plain.plan('/pause', answer(503))
    run = open_with('1h')
    assert run.curl(*request)[0] == 503
    [old] = operations()
    run.end()
    run = open_with('1h', *PAUSE)
    result = run.curl(*request)
    run.end()
    shell.stop_gateway(signal.SIGTERM)
    run = open_with('100ms', *PAUSE)
    shell.ask('op', 'resolve', old, '--happened', '--why', 'checked')
    assert run.curl(*request) == result and result[0] == 201
    eventually(lambda: old not in operations(), what='the purge')
    assert run.curl(*request) == result and len(plain.seen()) == 2


def test_advice_gets_a_new_call_of_an_sdk_through(open_run, plain):
    """Stripe's SDK for Python draws a bare UUID for each call."""
    def call(run):
        return run.curl(*BODY, '-A', 'Stripe/v1 PythonBindings/14.4.1', '-H', f'Idempotency-Key: {uuid.uuid4()}',
                        plain.url + '/pause')
    run = open_run()
    plain.plan('/pause', answer(503))
    assert call(run)[0] == 503 and ADVICE in call(run)[1]
    assert call(open_run(*PAUSE))[0] == 201 and len(plain.seen()) == 2


def test_parallel_write_is_blocked_with_the_advice(open_run, plain):
    """The report has it too, because many clients print only the status."""
    run = open_run()
    status, problem = beside_a_running_write(run, plain, '/pause', *BODY)
    run.end()
    assert (status, len(plain.seen())) == (409, 1) and ADVICE in problem and run.report[-1].endswith(ADVICE)


@pytest.mark.slow
@pytest.mark.parametrize('status', [201, 503])
def test_option_applies_to_a_write_that_a_task_remembers(start, plain, status):
    """Without it, the restart gets the first response or is blocked."""
    plain.plan('/pause', answer(status))
    start().send('/pause')
    again, problem = start().send('/pause')
    assert len(plain.seen()) == 1 and (again == 201 if status == 201 else ADVICE in problem['detail'])
    assert [start(*PAUSE).send('/pause')[0] for _ in range(2)] == [201, 201] and len(plain.seen()) == 3


@pytest.mark.parametrize('option', [(), ('--idempotent', '*')], ids=['without', 'with'])
def test_protected_write_stays_blocked_and_gets_no_advice(shell, plain, option):
    """An option, an action, `creates`, an edit's exception or a method override protects it."""
    upstream = {'url': plain.url, 'hosts': ['127.0.0.1'], 'creates': ['POST /created'],
                'edits': ['POST /edited unless title']}
    file = shell.configure(upstreams={'default': upstream},
                           actions={'declared': {'route': 'POST /declared', 'repeatable': True}})
    run = shell.open(*file, *option, '--guard', 'POST /guarded', '--once', 'POST /once')
    for target in ('/guarded', '/once', '/declared', '/created', '/edited', '/other?_method=PATCH'):
        plain.plan(target.partition('?')[0], answer(503))
        assert twice(run, plain, 'POST', target) == ([503, 409], 1), target
        assert '--idempotent' not in run.curl(*BODY, plain.url + target)[1]
    run.end()
    assert '--idempotent' not in str(run.report)


def test_pattern_matches_no_other_spelling_and_makes_no_read_a_write(open_run, plain):
    """A server may route another spelling elsewhere."""
    run = open_run(*PAUSE, '--idempotent', 'POST /v1/*')
    plain.plan('/Pause/', answer(503))
    assert twice(run, plain, 'POST', '/Pause/') == ([503, 409], 1)
    plain.always('/v1/search', answer(200))
    assert twice(run, plain, 'POST', '/v1/search') == ([200, 200], 2)
    assert ': 2 writes' in run.end()


@pytest.mark.slow
def test_oversized_write_runs_again(open_run, plain, tmp_path):
    """It is not buffered, and arrives whole each time."""
    run, content = open_run(*PAUSE), b'x' * (2 << 20)
    (tmp_path / 'body').write_bytes(content)
    for path in ('/pause', '/data/' + hashlib.sha256(content).hexdigest()):
        plain.plan(path, answer(503))
        assert [run.curl('--data-binary', f'@{tmp_path}/body', plain.url + path)[0] for _ in range(2)] == [503, 201]
        assert [request.body == content for request in plain.seen(path)] == [True, True]


def test_only_blob_and_content_addressed_uploads_need_no_option(open_run, plain):
    """Requests that merely resemble them stay blocked, and --guard still applies."""
    # tests/vectors/request-kinds.json has more cases.
    run = open_run('--guard', 'POST /v2/guarded/*')
    for method, target, body, retry in (
            ('POST', '/v2/team/app/blobs/uploads/', '', 201),
            ('POST', '/v2/guarded/blobs/uploads/', '', 409),
            ('POST', f'/data/{DIGEST}', 'pack', 201),
            ('POST', f'/data/{DIGEST}', 'other', 409)):
        mark = plain.mark()
        plain.plan(target.partition('?')[0], answer(503))
        statuses = [run.curl('-X', method, '-d', body, plain.url + target)[0] for _ in range(2)]
        assert (statuses, len(plain.seen(since=mark))) == ([503, retry], 2 if retry == 201 else 1), target
    assert beside_a_running_write(run, plain, '/v2/chart/blobs/uploads/', '-d', '')[0] == 201


def test_advice_gets_a_blocked_remote_tool_through(connect, remote):
    """The call is already unknown when the option is added."""
    client, option = connect(), "--idempotent 'tool:update_issue'"
    remote.on('tools/call', answer(502, body=b''))
    client.call('update_issue')
    assert option in text(client.call('update_issue')) and remote.calls() == 1
    client.run.end()
    assert client.run.report[-1].endswith('only if running it twice is harmless, add ' + option)
    assert text(connect('--idempotent', 'tool:update_issue').call('update_issue')) == 'result 1'
    assert remote.calls() == 2


@pytest.mark.parametrize('options', [
    ('--idempotent', '*'),
    ('--idempotent', 'tool:*', '--guard', 'tool:create_*'),
    ('--idempotent', 'tool:*', '--guard', 'POST /*')], ids=['route', 'guarded tool', 'guarded route'])
def test_guarded_remote_tool_stays_blocked_and_gets_no_advice(connect, remote, options):
    """A pattern for routes makes no tool idempotent."""
    client = connect(*options)
    remote.on('tools/call', answer(502, body=b''))
    client.call('create_issue')
    refusal = text(client.call('create_issue'))
    client.run.end()
    assert remote.calls() == 1 and '--idempotent' not in refusal + str(client.run.report)


def test_wrapper_takes_patterns_for_tools_and_for_their_requests(shell, api):
    """By its name, the tool would be guarded."""
    client = start_wrapper(shell, 'options', '--host', 'localhost', '--idempotent', 'create_*', *PAUSE)
    api.plan('/pause', answer(503))
    statuses = [text(client.call('create_issue', url=api.url + '/pause', client='curl')) for _ in range(3)]
    assert (statuses, len(api.seen('/pause'))) == (['503', '201', '201'], 3)
