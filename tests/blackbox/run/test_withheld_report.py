"""What a run reports about the writes that a business key withheld."""
import re
import sys

import pytest

from harness.mcp import SERVER, Client, text
from harness.waiting import eventually

from . import test_named as named
from .test_named import PAY, json_answer, operation
from .test_named_report import lines
from .test_named_tools import ACTION, Remote, Wrapped

start, file = named.start, named.file
UNDONE = 'may have been undone'
INVALID = {'result': {'isError': True, 'content': [
    {'type': 'text', 'text': 'MCP error -32602: Input validation error: "amount" is no number'}]}}


@pytest.fixture(params=[None, 'order'], ids=['alone', 'task'])
def job(request, start, file):
    return lambda: start(*file(PAY), task=request.param, token='Bearer one')


def free_key(shell, line):
    ran = shell.run(*re.search(r'`counterfoil (op repeat \w+ --free-key.*?)`', line)[1].split())
    assert ran.returncode == 0, ran.stderr


def send(agent, *paths):
    for path in paths:
        agent.result(path, {'invoice': 'A'})
    return agent


def test_decline_without_failed_when_looks_like_any_other_replay(job, plain):
    plain.plan('/pay', json_answer(200, {'status': 'declined'}))
    assert lines(send(job(), '/pay'), '') == []
    line, = lines(send(job(), '/pay'), '')
    assert re.search(r'/pay: replayed.* \d+m?s ago', line) and plain.effects() == 1
    assert 'failed_when' not in line and '--free-key' not in line


def check_refund(job, shell, plain):
    send(job(), '/cart', '/pay', '/activate', '/refunds').run.end()
    line, = lines(send(job(), '/cart', '/pay', '/activate'), UNDONE)
    assert '/pay: warning' in line and 'POST /refunds' in line and plain.effects('/pay') == 1
    free_key(shell, line)
    assert lines(send(job(), '/pay'), UNDONE) == [] and plain.effects('/pay') == 2


def test_refunded_payment(job, shell, plain):
    check_refund(job, shell, plain)


def test_refund_in_the_same_run(job):
    assert len(lines(send(job(), '/pay', '/refunds', '/notes', '/pay'), UNDONE)) == 1


def test_correct_restarts_get_no_warning(job):
    for count in 1, 3, 2:
        agent = send(job(), '/cart')
        for number in range(count):
            agent.result(f'/pay/{agent.pay(number)}/capture', {})
            agent.result('/receipts', {'for': number, 'attempt': count})
        assert lines(agent, UNDONE) == []
    assert len(lines(agent, '/pay: replayed')) in (1, 2)


def test_deleted_item(job, start):
    agent = job()
    deleted, kept = agent.pay('A'), agent.pay('B')
    options = agent.run.process.args[2:4]
    start(*options).result(f'/pay/{deleted}', method='DELETE')
    for invoice, result, count in ('B', kept, 0), ('A', deleted, 1):
        agent = job()
        assert agent.pay(invoice) == result and len(lines(agent, UNDONE)) == count


def test_refund_on_a_shared_endpoint(start, file):
    for names, count in ('pay activate refund', 0), ('pay activate refund', 0), ('pay activate', 1):
        agent = start(*file(operation('pay', ['invoice'], 'POST /graphql', 'mutation')), token='Bearer one')
        for name in names.split():
            agent.result('/graphql', {'query': f'mutation {{ {name}(invoice: 1) }}'})
        assert len(lines(agent, UNDONE)) == count


@pytest.fixture(params=['remote', 'wrapped'])
def tools(request, shell, remote):
    """tools(): a new run, and a function that calls a tool in it."""
    def connect():
        if request.param == 'remote':
            bank = Remote(shell, remote).start()
            return bank.run, bank.call
        options = Wrapped(shell).file()
        run = shell.open('--task', 'order', *options[2:])
        client = Client([shell.binary, 'mcp', *options, '--wrap', '--', sys.executable, '-IS', SERVER, shell.home],
                        cwd=shell.home, env=run.env)
        shell.clients.append(client)
        return run, client.call
    return connect


def test_tool_that_was_undone(tools):
    """The warning takes the place of the replay's line."""
    for names, replays, warnings in ('write typed', 0, 0), ('write typed', 1, 0), ('write', 0, 1):
        run, call = tools()
        for name in names.split():
            call(name, invoice='A')
        run.end()
        assert [str(run.report).count(word) for word in (': replayed', UNDONE)] == [replays, warnings], run.report


def test_key_blocked_by_a_tool_error(tools, shell):
    advice = 'failed_when: [{at: /content/0/text, contains: "MCP error -32602: Input validation error"}]'
    run, call = tools()
    call('write', invoice='A', reply=INVALID)
    assert advice in text(call('write', invoice='A'))
    run.end()
    assert advice in str(run.report)
    # The run's record would outlast `op erase`, so it lacks the error's words.
    if not shell.clients:  # a wrapper's line is not stored
        eventually(lambda: 'failed_when' in str(shell.ask('op', 'runs')))
    assert 'Input validation' not in str(shell.ask('op', 'runs'))


def test_corrected_call_is_not_said_to_be_stored(shell, remote):
    bank = Remote(shell, remote)
    bank.start(*bank.file({**ACTION, 'approval': {'when': 'always'}}, mcp={'wait': '10ms'}))
    first, corrected = (text(bank.call('write', invoice='A', amount=amount)) for amount in (4900, 49))
    assert 'This request was not sent' in corrected and 'This request was not sent' not in first
    assert shell.run(*re.search(r'op cancel op_\w+', corrected)[0].split(), '--why', 'wrong').returncode == 0
    again = text(bank.call('write', invoice='A', amount=49))
    assert 'waiting for approval' in again and re.search(r'op_\w+', first)[0] not in again
