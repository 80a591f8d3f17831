"""Writes that pass through a run without a record: oversized ones, and those that are named like a read."""
import pytest

from harness.run import Shell
from harness.upstream import Upstream, answer, drop

from .test_report import guard_of, report_of
from .test_writes import WRITE, abandon

HOST = ('--host', '127.0.0.1')
LIST = '/folder/7/list'


@pytest.mark.parametrize('framing', [(), ('-H', 'Transfer-Encoding: chunked')], ids=['length', 'chunked'])
def test_oversized_write_with_a_key(shell: Shell, plain: Upstream, framing: tuple[str, ...]) -> None:
    """It passes with its key, unless it has an action or the key is in use. A small one is still protected."""
    def send(path: str, key: str, size: int) -> int:
        return run.curl(*framing, '-H', f'Idempotency-Key: {key}', '-d', 'a' * size, plain.url + path)[0]

    file = shell.configure(limits={'max_body': '1KiB'}, upstreams={'default': {'url': plain.url}},
                           actions={'create': {'route': 'POST /declared'}})
    run = shell.open(*file, *HOST)
    assert send('/x', 'large', 100000) == 201
    assert plain.last('/x').get('Idempotency-Key') == 'large' and plain.last('/x').body == b'a' * 100000
    assert [send('/y', 'small', size) for size in (1, 1, 2000)] == [201, 201, 413]
    assert send('/declared', 'other', 2000) == 413 and plain.effects() == 2
    line, *rejected = report_of(run)
    assert len(rejected) == 2 and all('rejected with body-too-large' in each for each in rejected)
    assert '/x: passed unprotected, because its body is too large' in line


@pytest.mark.parametrize('when', ['running', 'dropped', 'later gateway'])
def test_retry_of_a_creation_that_is_named_like_a_read(shell: Shell, plain: Upstream, when: str) -> None:
    """The retry's own 201 is enough for the report."""
    run = shell.open(*HOST)
    if when == 'dropped':
        plain.plan(LIST, drop())
        run.curl(*WRITE, plain.url + LIST)
    else:
        hold = abandon(run, plain, plain.url, LIST)
    if when == 'later gateway':
        run.end()
        hold.release()
        shell.stop_gateway()
        run = shell.open(*HOST)
    assert run.curl(*WRITE, plain.url + LIST)[0] == 201 == run.curl('-d', 'other', plain.url + LIST)[0]
    assert run.end().endswith(': 2 writes')
    [line] = run.report
    assert 'possible duplicate: sent again unchanged. ' in line and guard_of(line) == ['--guard', f'POST {LIST}']
    if when == 'running':
        hold.release()


def test_reads_stay_reads(shell: Shell, plain: Upstream) -> None:
    """A search that gets 200, and a declared read or a sign-in that gets 201."""
    run = shell.open(*HOST, '--read', f'POST {LIST}')
    plain.plan('/search', drop(), answer(200))
    for _ in range(2):
        run.curl(*WRITE, plain.url + '/search', plain.url + LIST, plain.url + '/login')
        run.curl('-d', 'grant_type=password', plain.url + '/token')
    assert run.end().endswith(': 0 writes') and run.report == [] and len(plain.seen()) == 8
