"""The report shows what is not protected: unnamed repeats, options that matched nothing, and rejected writes."""
import shlex
import uuid

import pytest

from harness.upstream import answer
from harness.waiting import eventually

from .test_named import FORM, Agent
from .test_task import without_key

ONLY = ('--only', 'POST /pay by invoice')


@pytest.fixture
def start(file_shell, plain):
    return lambda *options, task=None: Agent(file_shell, plain, task, *options)


def lines(agent, word):
    if agent.run.process.poll() is None:
        agent.run.end()
    return [line for line in agent.run.report if word in line]


def advice(agent):
    return [shlex.split(line[line.index('--only'):]) for line in lines(agent, 'possible duplicate')]


@pytest.mark.parametrize('pattern, path, body, headers', [
    ('POST /notes', '/notes', {}, {}),
    ('op:SendMessage', '/', {}, {'X-Amz-Target': 'AmazonSQS.SendMessage'}),
    ('op:Publish', '/', b'Action=Publish&Version=1', FORM),
    ('op:addNote', '/graphql', {'query': 'mutation { addNote }'}, {}),
    ('op:send', '/rpc', {'jsonrpc': '2.0', 'id': 1, 'method': 'send'}, {})])
def test_the_advised_pattern_stops_the_repeat(start, plain, pattern, path, body, headers):
    for options, effects, advised in ((ONLY, 2, [['--only', pattern]]), (('--only', pattern), 3, [])):
        agent = start(*options)
        for _ in range(2):
            agent.result(path, body, headers=headers)
        assert advice(agent) == advised and plain.effects() == effects


def test_a_repeat_that_only_a_business_key_stops(start):
    agent = start(*ONLY, '--only', 'POST /named')
    for number in range(2):
        agent.result('/named', {}, headers={'Authorization': f'Bearer {number}'})
        agent.result('/token', {}, headers={'Authorization': f'Bearer {number}'})
        agent.result('/key', {}, headers={'Idempotency-Key': str(uuid.uuid4())})
        agent.result('/rpc', {'jsonrpc': '2.0', 'id': number, 'method': 'send'})
    assert {pattern for _, pattern in advice(agent)} == {
        'POST /named by FIELD', 'POST /token by FIELD', 'POST /key by FIELD', 'op:send by FIELD'}


def test_different_refused_and_harmless_writes_are_no_repeats(start, plain):
    plain.plan('/first', answer(400))
    plain.plan('/second', answer(201), answer(409))
    agent = start(*ONLY, '--idempotent', 'POST /set')
    for number in range(2):
        agent.result('/x', {'n': number})
        agent.result('/x', {}, headers={'Idempotency-Key': f'order-{number}'})
        for path in ('/first', '/second', '/set', '/pay?invoice=1'):
            agent.result(path, {})
    assert lines(agent, '') == lines(agent, '/pay: replayed')


@without_key
def test_a_restarted_task_lists_its_repeats_by_route(start):
    for task, expected in (('one', []), ('two', []), ('one', [['--only', 'POST /v1/orders/*/notes']])):
        agent = start(*ONLY, task=task)
        for order in range(3):
            agent.result(f'/v1/orders/{order}/notes', {}, headers={'Idempotency-Key': str(uuid.uuid4())})
        assert advice(agent) == expected
    assert lines(agent, '(3 times)') and lines(agent, 'still sent one more time')


def test_options_that_matched_nothing_are_named_beside_the_routes(start, file_shell, api):
    agent = start(*ONLY, '--guard', 'POST /v1/*', '--guard', 'op:Send', '--once', 'PUT /x', '--host', 'typo.invalid')
    agent.result('/v1/pay', {})
    agent.result('/notes', {})
    agent.run.tunnel(f'localhost:{api.port}').close()
    named = ["typo.invalid", "--only 'POST /pay by invoice'", "--guard 'op:Send'", "--once 'PUT /x'"]
    assert [line.split(': ')[0] for line in lines(agent, 'matched nothing')] == named
    assert agent.run.report[-2:] == ["Routes written: 'POST /v1/pay', 'POST /notes'",
                                     f'Other hosts contacted, without protection: localhost:{api.port}']
    attention = eventually(lambda: file_shell.ask('op', 'runs')['runs'][0]['attention'])
    assert [(item['kind'], item['host']) for item in attention['items']] == [('unmatched', each) for each in named]


def test_rejections_and_differing_replays_are_listed(start):
    first, second = start(*ONLY), start(*ONLY)
    first.pay()
    first.pay(amount=2)
    first.pay(headers={'Authorization': 'Bearer renewed'})
    first.result('/pay', {})
    first.result('/PAY', {})
    first.run.curl('-H', 'Content-Length: 9000000', '-d', '', first.server.url + '/pay')
    second.pay()
    for text in ('other fields differed', 'credential differed', 'needs the field invoice', 'get it around --only',
                 'Raise limits.max_body'):
        assert len(lines(first, text)) == 1, first.run.report
    assert all(way in lines(second, 'business-key-taken')[0] for way in ('--task', 'from: project', '--data'))
