"""The lines below a run's summary: what needs attention, and nothing else."""
import shlex
import signal
import sys
import uuid

import pytest

from harness.clock import stored_seconds
from harness.run import Shell, read_summary
from harness.upstream import Upstream, answer, drop
from harness.waiting import eventually

from .test_writes import HOST, WRITE, abandon, states

REWORDED = ('-H', 'Authorization: Bearer one', '--json', '{"title": "a, again"}')
PYTHON_POST = 'import sys, urllib.request; urllib.request.urlopen(sys.argv[1], b"a=1")'


def report_of(run):
    run.end()
    return run.report


def guard_of(line):
    return shlex.split(line[line.index('--guard'):])


def settled(shell):
    eventually(lambda: 'running' not in states(shell))


def test_ordinary_traffic_adds_nothing(shell, api):
    """Reads, polls by name, idempotent repeats, replays and repeats that the upstream rejects."""
    run = shell.open(*HOST)
    api.always('/search', answer(200, works=False))
    api.plan('/once', answer(201), answer(422, works=False))
    for _ in range(2):
        for arguments in (('/x',), ('/search', *WRITE), ('/file', '-X', 'PUT', *WRITE), ('/once', *WRITE),
                          ('/keyed', '-H', 'Idempotency-Key: k', *WRITE)):
            run.curl(api.url + arguments[0], *arguments[1:])
    run.curl(*REWORDED, api.url + '/once')
    assert run.end().endswith(': 7 writes, 1 replayed') and run.report == []


@pytest.mark.slow
def test_recovered_writes_need_no_attention(shell, api):
    """A probe finds the POST, whose retry fetches it. The PUT succeeds at its third attempt."""
    file = shell.configure(upstreams={'default': {'url': api.url}}, actions={'create': {
        'route': 'POST /x', 'fields': {'title': {'type': 'string'}},
        'probe': {'get': '/x/{title}', 'settle': '1s', 'found': {'status': 200}, 'absent': {'status': 404}}}})
    run = shell.open(*file, *HOST)
    api.plan('/x', drop())
    api.always('/x/a', answer(200, [('Content-Type', 'application/json')], b'{"title": "a"}', works=False))
    run.curl(*WRITE, api.url + '/x')
    eventually(lambda: states(shell) == ['completed'])
    assert run.curl(*WRITE, api.url + '/x')[0] == 200 and api.effects('/x') == 1
    api.plan('/file', drop(), answer(503))
    assert [run.curl('-X', 'PUT', *WRITE, api.url + '/file')[0] for _ in range(3)][1:] == [503, 201]
    assert report_of(run) == []
    assert shell.run('op', 'list').stdout.count(f'localhost:{api.port}') == 4


def test_repeats_are_grouped_logged_and_counted(shell, start_gate, plain):
    """One that was rate-limited first still counts once it is sent. The upstream's 429 is no gateway error."""
    gate = start_gate(plain)
    run = shell.open('--data', gate.data, '--host', '127.0.0.1')
    plain.plan('/x', answer(201), answer(201), answer(429, works=False))
    assert [run.curl(*WRITE, plain.url + '/x')[0] for _ in range(4)] == [201, 201, 429, 201]
    assert run.end().endswith(': 4 writes')
    assert run.report == [f"POST 127.0.0.1:{plain.port}/x: possible duplicate: sent again unchanged (2 times). "
                          "To stop it, add --only 'POST /x'; other writes then lose their protection. "
                          "To return the first response instead, add --once 'POST /x', "
                          "which also drops intended repeats for 24h. "
                          "To hold it and still protect other writes, add --guard 'POST /x'"]
    eventually(lambda: b'repeats_sent_total 2\n' in gate.operator('/metrics').body)
    gate.wait_log('repeat-sent')


@pytest.mark.parametrize('path, shown', [
    ("/it's/%2A/a%20b/%1b%5B31m/$(id)/{x}", '/it%27s/%2A/a%20b/%1B%5B31m/$(id)/%7Bx%7D'),
    ('/bot123456789:AAHdqTcvCH1vGWJxfSeofSAs0K5PALDsaw1/sendMessage', '••••/sendMessage'),
    ('/' + 'long/' * 100, '…'),
], ids=['odd', 'secret', 'long'])
def test_suggested_guard_stops_the_repeat_of_a_later_run(shell, api, path, shown):
    """The path is escaped, masked and cut, and the option still matches it."""
    command = ('curl', '-gsS', *WRITE, api.url + path)
    assert read_summary(shell.under(HOST, command).stderr)[1] == []
    stderr = shell.under(HOST, command).stderr
    [line] = read_summary(stderr)[1]
    assert shown + ': possible duplicate' in line and 'AAHdq' not in stderr and '\x1b' not in stderr
    assert '1 held' in shell.under((*HOST, *guard_of(line)), command).stderr and api.effects() == 2


@pytest.mark.slow
def test_repeat_under_a_new_sdk_key_or_credential(shell, api):
    """The suggested guard stops the first kind."""
    def send(run):
        return run.curl('-H', f'Idempotency-Key: stripe-node-retry-{uuid.uuid4()}', *WRITE, api.url + '/sdk')[0]

    run = shell.open(*HOST)
    for token in 'ab':
        assert send(run) == 201 == run.curl('-H', f'Authorization: Bearer {token}', '-d', 'a', api.url + '/y')[0]
    renewed, variant = report_of(run)
    assert '/sdk: possible duplicate: sent again unchanged' in renewed and 'with other credentials' in variant
    assert send(shell.open(*HOST, *guard_of(renewed))) == 409 and api.effects('/sdk') == 2


@pytest.mark.slow
def test_repeat_after_the_window_or_a_confirmation(shell, clock, api):
    """Neither is matched for a decision, and both are reported."""
    shell.use(clock)
    window = stored_seconds(on_postgres=1)
    run = shell.open(*shell.configure(repeat_window=f'{window}s'), *HOST, '--guard', 'POST /x')
    run.curl(*WRITE, api.url + '/x')
    run.curl(*WRITE, api.url + '/x')
    clock.advance_stored(window)
    eventually(lambda: run.curl(*WRITE, api.url + '/x') and api.effects('/x') == 2)
    api.plan('/x', drop())
    run.curl(*REWORDED, api.url + '/x')
    assert shell.run('op', 'repeat', shell.ask('op', 'list')['operations'][0]['id']).returncode == 0
    assert run.curl(*REWORDED, api.url + '/x')[0] == 201
    _, late, confirmed, repeat = report_of(run)
    assert ': held, because' in repeat
    assert 'after repeat_window' in late and 'as op repeat allowed' in confirmed
    assert late.endswith('To stop it, raise repeat_window')


@pytest.mark.slow
def test_observe_counts_delivered_repeats(shell, api):
    """Five equal messages from a Python client."""
    five_times = ('sh', '-c', 'for _ in 1 2 3 4 5; do "$@"; done', 'sh')
    ran = shell.under(('--observe', *HOST), (*five_times, sys.executable, '-c', PYTHON_POST, api.url + '/x'))
    summary, [line] = read_summary(ran.stderr)
    assert summary.endswith(': 5 writes, 4 repeated an earlier one, 0 would have been stopped')
    assert '(4 times)' in line and api.effects('/x') == 5


@pytest.mark.parametrize('when', ['running', 'finished', 'later run', 'later gateway'])
def test_similar_write_after_a_lost_one(shell, api, when):
    """Only the same method and path count."""
    run = shell.open(*HOST)
    hold = abandon(run, api, api.url)
    if when != 'running':
        hold.release()
        settled(shell)
    if when.startswith('later'):
        run.end()
        if when == 'later gateway':
            shell.stop_gateway()
        run = shell.open(*HOST)
    assert run.curl(*REWORDED, api.url + '/other')[0] == 201 == run.curl(*REWORDED, api.url + '/x')[0]
    hold.release()
    settled(shell)
    *lost, similar = report_of(run)
    assert len(lost) == (not when.startswith('later')) and api.effects('/x') == 2
    assert '/x: possible duplicate: a similar write followed a lost one' in similar
    assert "--only 'POST /x by FIELD'" in similar and '--guard' not in similar


@pytest.mark.slow
def test_delivered_write_repeated_under_a_new_key(shell, api):
    """Not after a rejection, for another tenant or with another body."""
    def send(path, *arguments):
        return run.curl('-H', f'Idempotency-Key: {uuid.uuid4()}', *arguments, api.url + path)[0]

    run = shell.open(*HOST)
    api.plan('/y', answer(400, works=False))
    for path, *arguments in (('/x', *WRITE), ('/x', *WRITE), ('/y', *WRITE), ('/y', *WRITE), ('/y', *REWORDED),
                             ('/y', *WRITE, '-H', 'Stripe-Account: b')):
        send(path, *arguments)
    [line] = report_of(run)
    assert '/x: possible duplicate: sent again unchanged, with a new idempotency key. ' in line


@pytest.mark.slow
@pytest.mark.parametrize('has_ended', [False, True])
def test_write_in_flight_at_a_crash_counts_as_lost_in_later_runs(shell, api, has_ended):
    first = shell.open(*HOST)
    hold = abandon(first, api, api.url)
    if has_ended:
        first.end()
    eventually(lambda: shell.ask('op', 'runs')['runs'][0]['ended'] or not has_ended)
    shell.stop_gateway(signal.SIGKILL)
    hold.release()
    eventually(lambda: has_ended or shell.ask('op', 'runs')['runs'][0].get('attention'))
    second = shell.open(*HOST)
    assert second.curl(*REWORDED, api.url + '/x')[0] == 201
    [line] = report_of(second)
    assert 'a similar write followed a lost one' in line


@pytest.mark.slow
def test_new_key_after_an_unknown_write(shell, api):
    """No --guard stops a key that the client chose, so none is suggested."""
    api.plan('/x', drop())
    for _ in range(2):
        run = shell.open(*HOST)
        run.curl('-H', f'Idempotency-Key: {uuid.uuid4()}', *WRITE, api.url + '/x')
        [line] = report_of(run)
        shell.stop_gateway()
    assert 'possible duplicate' in line and 'same key' in line and '--guard' not in line and api.effects('/x') == 2


@pytest.mark.parametrize('prefix', ['', 'order-'])
def test_same_key_with_a_new_token_is_passed_on_under_a_profile(shell, plain, prefix):
    """A bare UUID may be the SDK's own, but here it is the same one, so Stripe deduplicates the retry."""
    key, path = f'{prefix}{uuid.uuid4()}', '/v1/refunds'
    plain.plan(path, drop())
    for credential, status in (('old', 504), ('new', 201)):
        run = shell.open('--profile', f'stripe=127.0.0.1:{plain.port}')
        assert run.curl('-A', 'Stripe/v1 PythonBindings/14.4.1', '-H', f'Idempotency-Key: {key}', '-d', 'a=1',
                        '-H', f'Authorization: Bearer {credential}', plain.url + path)[0] == status
    assert {seen.get('Idempotency-Key') for seen in plain.seen(path)} == {key}
    assert report_of(run) == []


@pytest.mark.slow
@pytest.mark.parametrize('has_key', [False, True])
def test_write_that_did_not_happen_makes_no_duplicate(shell: Shell, api: Upstream, has_key: bool) -> None:
    """An operator resolves it between the runs."""
    def send() -> list[str]:
        run = shell.open(*HOST)
        run.curl('-H', f'Idempotency-Key:{uuid.uuid4() if has_key else ""}', *WRITE, api.url + '/x')
        return report_of(run)

    api.plan('/x', drop(works=False))
    send()
    [operation] = shell.ask('op', 'list')['operations']
    assert shell.run('op', 'resolve', operation['id'], '--did-not', '--why', 'checked').returncode == 0
    assert send() == [] and api.effects('/x') == 1


def test_repeat_that_awaits_approval_was_not_sent(shell: Shell, api: Upstream) -> None:
    """The approver is warned instead."""
    file = shell.configure(upstreams={'default': {'url': api.url}}, actions={'create': {
        'route': 'POST /x', 'approval': {'when': 'always'}, 'client_mode': 'native'}})
    run = shell.open(*file, *HOST)
    for key in 'ab':
        assert run.curl('-H', f'Idempotency-Key: {key}', *WRITE, api.url + '/x')[0] == 202
    [line] = report_of(run)
    assert 'submitted for approval' in line and 'sent again' not in line and not api.seen()
