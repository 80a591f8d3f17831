"""`undeclared: keyed` at every entrance. The route or tool `pay` is declared, and `note` is not."""
import json
import uuid

import pytest
from harness.clock import RealClock

from .bank import LOST
from .entrances import ENTRANCES, Sender
from .job import Job

RENEWED = 'Bearer second-opaque-token'


@pytest.fixture
def start(tmp_path, request):
    def start(kind, **settings):
        entrance = ENTRANCES[kind](tmp_path, RealClock(), {'pay': {}},
                                   **{'undeclared': 'keyed', 'tokens': {'max_wait': '20s'}, **settings})
        request.addfinalizer(entrance.stop)
        entrance.start()
        return Job(entrance, 'note', '')
    return start


def new_key():
    return str(uuid.uuid4())


def history(job, first):
    """What a write with this first response and its retries get, and how many reach the upstream."""
    key, results = new_key(), []
    job.bank.will(*first)
    for change in {}, {}, {'amount': 490}, {'headers': {'X-Worker': 'b'}}, {'token': RENEWED}, {'account': 'b'}:
        before, response = job.writes(), job.begin(key=key, **change)()
        results.append((job.writes() - before, response.is_error, response.outcome, response.problem, response.advice,
                        response.http and response.http.status))
    return results


@pytest.mark.parametrize('same_user', [False, True])
@pytest.mark.parametrize('kind', ENTRANCES)
def test_results_equal_those_of_an_action(start, kind, same_user):
    undeclared = start(kind, upstream={'same_user': same_user})
    declared = Job(undeclared.entrance, 'pay', '')
    firsts = [(201,), (402,), (500,), (200, {'ok': False}), (200, {'ok': False, 'code': 504})]
    if kind != 'wrapped':  # a local server has no statuses, and loses a response only by exiting
        firsts += [(LOST,), (401,), (429,), (302,)]
    for first in firsts:
        assert history(undeclared, first) == history(declared, first), first


@pytest.mark.every_case
@pytest.mark.parametrize('kind', ENTRANCES)
def test_key_belongs_to_one_request_of_one_caller(start, kind):
    job = start(kind)
    finish = job.hold(key=(key := new_key()))
    waiting = job.begin(key=key)
    first = finish()
    assert (waiting().body, job.writes()) == (first.body, 1)
    job.is_replayed(first, key=key)
    job.is_another_callers(first, key=key, token=RENEWED)
    job.is_sent(key=key, account='second')
    for name in 'memo', 'pay':
        job.is_refused('key-reused', key=key, name=name)
    job.is_sent(key=(paid := new_key()), name='pay')
    job.is_refused('key-reused', key=paid)
    if 'http' in job.entrance.features:
        job.is_refused('key-reused', key=key, method='PUT')
    if 'hosts' in job.entrance.features:
        job.is_refused(None, key=key, server='other')
        job.is_replayed(job.is_sent(key=(other := new_key()), server='other'), key=other, server='other')
    assert job.is_refused(None, key='k' * 256).problem == 'key-malformed'
    job.is_sent()
    job.is_sent()
    if kind != 'wrapped':
        job.bank.will(LOST)
        lost = new_key()
        assert [job.request(writes, key=lost).problem for writes in (1, 0)] == 2 * ['outcome-unknown']
    if kind in ('run', 'gateway', 'remote'):
        (run := job.entrance.runs.pop(Sender())).end()
        assert 'key-reused' in '\n'.join(run.report), run.report


@pytest.mark.parametrize('rules', [{}, {'unique': {'by': ['invoice']}}], ids=['key', 'unique'])
@pytest.mark.parametrize('kind', ENTRANCES)
def test_declaring_the_route_keeps_its_keys(start, kind, rules):
    job = start(kind)
    entrance = job.entrance
    first = job.is_sent(key=(key := new_key()))
    elsewhere = job.is_sent(key=(other := new_key()), name='memo', invoice='other')
    paid = job.is_sent(key=(paid_key := new_key()), name='pay')
    job.bank.will(LOST)
    job.request(1, key=(lost := new_key()), invoice='lost')
    if kind == 'wrapped':
        entrance.clients.clear()
    entrance.actions = {'note': rules}
    entrance.restart()
    job.is_replayed(first, key=key)
    job.is_another_callers(first, key=key, token=RENEWED)
    job.is_refused('key-reused', key=key, amount=490)
    assert job.begin(key=other, invoice='other')().body != elsewhere.body
    assert job.is_refused(None, key=lost, invoice='lost').problem == 'outcome-unknown'
    job.is_replayed(paid, key=paid_key, name='pay')  # whose action was removed


@pytest.mark.parametrize('kind', ['run', 'data', 'remote'])
def test_operator_resolves_an_unknown_write(start, kind, tmp_path):
    job = start(kind)
    keys, lost = (new_key(), new_key()), []
    for key in keys:
        job.bank.will(LOST)
        lost.append(job.request(1, key=key))
    assert job.show(lost[0])['remedies'] == ['resolve']
    assert lost[0].operation in job.operate('op', 'list', '--needs-operator')
    job.resolve(lost[0], '--did-not')
    job.is_sent(key=keys[0])

    def supply(body):
        result = {'content': [], 'structuredContent': body} if kind == 'remote' else body
        (tmp_path / 'found').write_text(json.dumps(result))
        job.resolve(lost[1], '--happened', '--response', tmp_path / 'found')

    with pytest.raises(AssertionError, match='contradicts'):
        supply({'id': 'found', 'amount': 490})
    supply({'id': 'found', 'amount': 49})
    assert job.request(0, key=keys[1]).body['id'] == 'found'


@pytest.mark.parametrize('kind', ['wrapped', 'remote'])
def test_batch_with_a_key_is_refused(start, kind):
    # Its calls could not be protected.
    job = start(kind)
    job.is_sent()
    [client] = job.entrance.clients.values()
    batch = [{'jsonrpc': '2.0', 'id': 7, 'method': 'tools/call',
              'params': {'name': 'note', 'arguments': {}, '_meta': {'io.counterfoil/token': 'a'}}}]
    if kind == 'wrapped':
        client.send_line(json.dumps(batch).encode())
        assert client.receive(None)['error']
    else:
        assert (sent := client.send(batch)).status == 400
        sent.close()
    assert job.writes() == 1
