"""An operator resolves the writes of `undeclared: keyed` with a probe that was added after the incident."""
import functools
import json
import urllib.parse

import pytest

from harness.gate import command
from harness.upstream import Upstream, behaviour
from harness.waiting import WAIT_SECONDS

from .table.bank import LOST
from .table.entrances import ENTRANCES
from .table.test_keyed import start  # noqa: F401
from .table.test_probe_values import HTTP, TOOL
from .test_keyed import file

PROBE = {'get': '/search?ref={ref}', 'found': {'status': 200, 'at': '/data/0', 'as': 201},
         'absent': {'status': 200, 'empty': '/data'}, 'settle': '0s'}
BY_REF = {'unique': {'by': ['ref']}}


class Shop:
    """An API that stores notes, behind a gateway that has no action yet."""

    def __init__(self, start_gate, id_field):
        self.api, self.notes, self.id_field = Upstream(), [], id_field
        self.api.always('/search', behaviour(functools.partial(self.search), works=False))
        self.gate = start_gate(None, self.file())

    def file(self, **more):
        return file(self.api, default={'pause': False}, tokens={'max_wait': '20ms'}, **more)

    def search(self, exchange):
        wanted = urllib.parse.parse_qs(urllib.parse.urlsplit(exchange.request.target).query)['ref']
        found = [note for note in self.notes if [note.get('ref')] == wanted]
        exchange.answer(200, [('Content-Type', 'application/json')], json.dumps({'data': found}).encode())

    def post(self, key, ref, executes=True, answers=True):
        def act(exchange):
            if executes:
                self.notes.append(exchange.request.json() | {self.id_field: f'note-{len(self.notes)}'})
            if not answers:
                return exchange.close()
            return exchange.answer(201, [('Content-Type', 'application/json')], json.dumps(self.notes[-1]).encode())

        self.api.always('/notes', behaviour(act))
        return self.gate.post('/notes', key, json={'ref': ref} if ref else {'text': 'hello'})

    def lose(self, key, ref, executes):
        return self.post(key, ref, executes, answers=False).operation

    def declare(self, rules=BY_REF, **probe):
        since = len(self.gate.log)
        self.gate.reload(self.file(actions={'notes': {'route': 'POST /notes', **rules, 'probe': PROBE | probe}}))
        self.gate.wait_log('"reloaded"', since)

    def operate(self, *arguments):
        return command('op', *arguments, '--data', self.gate.data).stdout

    def resolve(self, *options):
        return {each['id']: each for each in
                json.loads(self.operate('resolve', '--all', '--probe', '--json', *options))['results']}

    def verdicts(self, *operations, options=()):
        results = self.resolve(*options)
        return [results[each]['verdict'] for each in operations]


@pytest.fixture
def open_shop(start_gate, request):
    def open_shop(id_field='id'):
        shop = Shop(start_gate, id_field)
        request.addfinalizer(shop.api.stop)
        return shop
    return open_shop


@pytest.mark.every_case
@pytest.mark.parametrize('rules, id_field', [
    (BY_REF, 'id'), (BY_REF, 'pk'), ({'fields': {'ref': {'type': 'string'}}, 'response': {'reference': '/pk'}}, 'pk')])
def test_each_retry_is_replayed_or_sent_once(open_shop, rules, id_field):
    shop = open_shop(id_field)
    shop.post('done', 'A')
    lost = [shop.lose('made', 'B', True), shop.lose('missing', 'C', False), shop.lose('made-too', 'D', True)]
    assert 'No action with a probe matches' in str(shop.resolve())
    shop.declare(rules)
    assert [json.loads(shop.operate('probe', each, '--json'))['verdict'] for each in lost] == \
        shop.verdicts(*lost, options=['--dry-run']) == ['found', 'absent', 'found']
    assert 'must keep its idempotency key' in command('op', 'resolve', '--all', '--probe', '--dry-run', '--data',
                                                      shop.gate.data).stderr
    assert shop.post('made', 'B').status >= 400 and shop.post('missing', 'C').status >= 400
    assert shop.verdicts(*lost) == ['found', 'absent', 'found']
    for key, ref in 2 * [('made', 'B'), ('missing', 'C'), ('made-too', 'D')]:
        retry = shop.post(key, ref)
        assert (retry.status, [retry.json()]) == (201, [note for note in shop.notes if note['ref'] == ref])
    assert len(shop.notes) == 4


@pytest.mark.every_case
@pytest.mark.parametrize('other, id_field', [('completed', 'id'), ('completed', 'pk'), ('unknown', 'id'),
                                             ('resolved', 'id'), ('declared', 'pk')])
def test_another_writes_record_is_no_success(open_shop, other, id_field):
    shop = open_shop(id_field)
    lost = shop.lose('first', 'A', False)
    if other == 'declared':
        shop.declare()
    maker = shop.post('second', 'A', answers=other in ('completed', 'declared')).operation
    if other == 'resolved':
        shop.operate('resolve', maker, '--happened', '--why', 'checked')
    shop.declare({'unique': {'by': ['ref', 'header:Idempotency-Key']}} if other == 'unknown' else BY_REF,
                 every='1h')
    result = shop.resolve()[lost]
    assert result['verdict'] == 'inconclusive' and maker in str(result)
    # A declared write has the business key, so the retry is replayed from that.
    assert (shop.post('first', 'A').status == 201, len(shop.notes)) == (other == 'declared', 1)


def test_writes_that_are_both_unknown_share_no_record(open_shop):
    shop = open_shop()
    lost = [shop.lose('first', 'A', False), shop.lose('second', 'A', True)]
    shop.declare()
    assert shop.verdicts(*lost) == 2 * ['inconclusive']


def test_absence_needs_settle_a_tested_value_and_what_the_probe_searches_for(open_shop):
    shop = open_shop()
    lost, bare = shop.lose('a', 'Week 3', False), shop.lose('b', None, False)
    for rules, probe, reason in [
            (BY_REF, {'settle': '1h'}, 'probe.settle'), (BY_REF, {'values': '[a-z]+'}, 'probe.values'),
            (BY_REF, {'get': '/search?ref={operation}'}, 'Search by its fields')]:
        shop.declare(rules, **probe)
        result = shop.resolve()[lost]
        assert result['verdict'] == 'inconclusive' and reason in str(result)
    shop.declare()
    results = shop.resolve()
    assert results[lost]['verdict'] == 'absent' and 'lacks a value' in str(results[bare])
    assert 'op resolve without --probe' in str(results[bare]) and not shop.notes


@pytest.mark.parametrize('kind', ENTRANCES)
def test_every_entrance(start, kind):  # noqa: F811
    job = start(kind, tokens={'max_wait': '20ms'})
    entrance, made = job.entrance, {'id': 'note-1', 'invoice': 'made', 'amount': 49}
    for key in 'made', 'missing':
        job.bank.will(LOST)
        read = job.begin(key=key, invoice=key)
        if kind == 'wrapped':  # a local server loses a response only by exiting
            entrance.shell.clients[-1].process.wait(WAIT_SECONDS)
        else:
            read()
    pages = {True: {'data': [made]}, False: {'data': []}}
    job.bank.search = lambda *searched: (200, pages['made' in str(searched)])
    entrance.actions['note'] = {'unique': {'by': ['invoice']},
                                'probe': (TOOL if 'mcp' in entrance.features else HTTP) | {'settle': '0s'}}
    entrance.restart()
    job.is_refused('outcome-unknown', key='made', invoice='made')
    assert '1 found; 1 absent' in job.operate('op', 'resolve', '--all', '--probe')
    assert job.request(0, key='made', invoice='made').body == made
    job.is_replayed(job.is_sent(key='missing', invoice='missing'), key='missing', invoice='missing')
