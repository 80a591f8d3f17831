"""The report shows what is not protected: unnamed repeats, options that matched nothing, and rejected writes."""
import pytest

from harness.upstream import answer
from harness.waiting import eventually

from .test_named import INVOICE, PAY, Agent

ONLY = ('--only', 'POST /pay by invoice')


@pytest.fixture
def start(file_shell, plain):
    return lambda *options, task=None: Agent(file_shell, plain, task, *options)


def lines(agent, word):
    if agent.run.process.poll() is None:
        agent.run.end()
    return [line for line in agent.run.report if word in line]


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


def test_a_file_s_rejections_are_listed_without_only(shell, plain):
    agent = Agent(shell, plain, None, *shell.configure(
        undeclared='deny', upstreams={'default': {'url': plain.url}}, actions={'pay': {**PAY, **INVOICE}}))
    problems = [agent.result('/pay', {}), agent.result('/other', {})]
    assert all(lines(agent, f'rejected with {problem}') for problem in problems) and lines(agent, '/invoice')
