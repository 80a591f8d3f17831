"""A run's report has room for 1,024 writes. Its wait and its exit status count every write under `finish`."""
import collections
import re
import sys
import urllib.parse

import pytest

from harness.run import Shell
from harness.upstream import Upstream, answer, behaviour

from .test_pending_runs import PROBE, read_until

MANY = 1100
LAST = MANY + 1
AGENT = '''
import json, sys, urllib.error, urllib.request
url, first_path, has_jobs = sys.argv[1:]
for number in range(1, %d + 1):
    job = {'Counterfoil-Task': f'job-{number}'} if has_jobs else {}
    path = '/pay' if number == %d else first_path
    request = urllib.request.Request(url + path, json.dumps({'id': number}).encode(),
                                     {'Content-Type': 'application/json', 'Prefer': 'wait=0', **job})
    try:
        urllib.request.urlopen(request).read()
    except urllib.error.HTTPError:
        pass
''' % (LAST, LAST)


class Bank(Upstream):
    """Each write first gets 500, and is not made. Its resend is made, unless it is among `rejected`."""

    def __init__(self):
        super().__init__()
        self.attempts, self.made = collections.Counter(), collections.Counter()
        self.rejected, self.searchable = (), range(1, LAST)
        self.always('/note', answer(500))
        self.always('/pay', behaviour(lambda exchange: self.pay(exchange), works=False))
        self.always('/found', behaviour(lambda exchange: self.search(exchange), works=False))

    def pay(self, exchange):
        number = exchange.request.json()['id']
        self.attempts[number] += 1
        status = 500 if self.attempts[number] == 1 else 422 if number in self.rejected else 201
        self.made[number] += status == 201
        answer(status)(exchange)

    def search(self, exchange):
        number = int(urllib.parse.urlsplit(exchange.request.target).query.partition('=')[2])
        answer(503 if number not in self.searchable else 200 if self.made[number] else 404, body=b'{}')(exchange)


@pytest.fixture
def bank():
    server = Bank()
    yield server
    server.stop()


@pytest.fixture
def run(tmp_path, bank):
    """Returns how many writes the run waited for, and its result. The search recovers once it waits."""
    shell = Shell(tmp_path)
    options = shell.configure(version=2, upstreams={'default': {'url': bank.url, 'pause': False}}, actions={
        'pay': {'route': 'POST /pay', 'unique': {'by': ['id']}, 'probe': PROBE | {'every': '2s'}, 'finish': '10m'},
        'note': {'route': 'POST /note', 'unique': {'per': 'content', 'hold': '0s'}}})

    def start(first_path='/pay', has_jobs=''):
        process = shell.start(options, (sys.executable, '-c', AGENT, bank.url, first_path, has_jobs))
        awaited = re.search(r'waiting for (\d+) write', read_until(process, 'that the gateway is finishing'))[1]
        bank.searchable = range(1, LAST + 1)
        return int(awaited), shell.finish(process, seconds=180)

    start.shell = shell
    yield start
    shell.stop()


def assert_names_the_rejected_write(run, result):
    [write] = run.shell.ask('op', 'list', '--state', 'failed')['operations']
    assert result.returncode == 1 and 'the run fails: 1 write with `finish`' in result.stderr, result.stderr
    assert write['id'] in result.stderr


@pytest.mark.every_case
@pytest.mark.parametrize('first_path', ['/pay', '/note'], ids=['finished', 'unknown'])
def test_earlier_writes_do_not_hide_one_that_was_not_made(run, bank, first_path):
    bank.rejected = [LAST]
    _, result = run(first_path)
    assert_names_the_rejected_write(run, result)
    assert +bank.made == (dict.fromkeys(range(1, LAST), 1) if first_path == '/pay' else {})


@pytest.mark.slow
@pytest.mark.parametrize('has_jobs', ['', 'jobs'])
@pytest.mark.parametrize('rejected', [[], [1], [1020], [LAST]], ids=str)
def test_run_waits_for_more_writes_than_it_can_list(run, bank, rejected, has_jobs):
    bank.rejected, bank.searchable = rejected, ()
    awaited, result = run(has_jobs=has_jobs)
    assert awaited == LAST and +bank.made == {number: 1 for number in range(1, LAST + 1) if number not in rejected}
    if rejected:
        assert_names_the_rejected_write(run, result)
    else:
        assert result.returncode == 0 and ' more. ' not in result.stderr, result.stderr


@pytest.mark.slow
def test_run_counts_more_rejected_writes_than_it_can_list(run, bank):
    bank.rejected, bank.searchable = range(1, LAST + 1), ()
    _, result = run()
    assert result.returncode == 1 and f'the run fails: {LAST} writes with `finish`' in result.stderr, result.stderr
