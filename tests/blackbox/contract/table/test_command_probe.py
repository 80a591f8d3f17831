"""A command serves as the probe at every entrance, with the environment of the write's run."""
import json

import pytest
from harness.clock import RealClock
from harness.gate import command
from harness.waiting import eventually

from .bank import LOST
from .entrances import ENTRANCES, Sender
from .job import Job

FOUND = {'found': True, 'response': {'id': 'pay_found'}}


@pytest.fixture
def start(tmp_path):
    """The command records its input and environment, and prints the file that `says` writes."""
    entrances = []

    def start(name, has_probe=True, rules=(), **settings):
        entrance = ENTRANCES[name](tmp_path, RealClock(), {'pay': {'unique': {'by': ['invoice']}, **dict(rules)}},
                                   tokens={'max_wait': '20s'}, **settings)
        entrances.append(entrance)
        job = Job(entrance, 'pay', 'billing')
        job.probe = {'command': ['sh', '-c', 'cat >>"$0/inputs"; env >>"$0/env"; cat "$0/output"', str(tmp_path)],
                     'settle': '1ms', 'every': '1h'}
        job.says = lambda output: (tmp_path / 'output').write_text(json.dumps(output))
        if has_probe:
            entrance.actions['pay']['probe'] = job.probe
        entrance.start()
        return job

    yield start
    for entrance in entrances:
        entrance.stop()


def lose(job, **options):
    """A local server loses its response by exiting, which ends its wrapper too."""
    job.bank.will(LOST)
    response = job.request(1, **options)
    if 'local' in job.entrance.features:
        job.entrance.clients.clear()
    return response


@pytest.mark.parametrize('name', ENTRANCES)
def test_found_before_answering(start, name, tmp_path):
    # The sender gets the result. The command sees the write, and neither a run's proxy nor an API key.
    job = start(name)
    job.says(FOUND)
    first = lose(job, account='shop')
    assert (first.body, first.is_error) == (FOUND['response'], False)
    job.is_replayed(first, account='shop')
    write = ({'method': 'tools/call', 'path': '/default/pay', 'name': 'pay'} if 'mcp' in job.entrance.features
             else {'method': 'POST', 'path': '/pay'})
    assert json.loads((tmp_path / 'inputs').read_text()) == {
        'operation': first.operation, **write, 'fields': {'invoice': job.invoice, 'amount': 49}}
    for text in '\nCOUNTERFOIL_', 'http://counterfoil:', '/counterfoil-run-':
        assert text not in '\n' + (tmp_path / 'env').read_text()


@pytest.mark.parametrize('amount', [49, 50], ids=['same', 'changed'])
@pytest.mark.parametrize('name', ['run', 'gateway', 'wrapped', 'remote'])
def test_a_resend_is_reported(start, name, amount):
    # The run names the operation that was sent on the probe's word, and no other.
    job = start(name)
    job.says({'found': False})
    assert lose(job).is_error
    second = job.is_sent(amount=amount)
    job.is_replayed(second, amount=amount)
    job.is_sent(invoice='another')
    assert [second.operation in line for line in resends(job)] == [True]


def resends(job):
    run = job.entrance.run(Sender('billing'))
    job.entrance.end_clients()
    return [line for line in run.report if 'its probe found nothing' in line]


def test_a_resend_by_the_dispatcher_is_reported(start):
    # The client only waits, while the gateway probes and sends again.
    job = start('run', rules={'dispatch': 'outbox'})
    job.says({'found': False})
    job.bank.will(LOST)
    assert not job.request(2).is_error
    assert len(resends(job)) == 1


def test_a_whole_tool_result(start):
    # The client gets its content as it was printed.
    job = start('remote')
    job.says({'found': True, 'response': {'content': [{'type': 'text', 'text': 'Paid.'}]}})
    job.bank.will(LOST)
    assert [(each.text, each.is_error) for each in (job.request(1), job.request(0))] == [('Paid.', False)] * 2


@pytest.mark.parametrize('by', ['retry', 'operator'])
@pytest.mark.parametrize('name', ['run', 'data', 'wrapped'])
def test_a_late_command(start, name, by):
    # A command that is declared after the write recovers it.
    job = start(name, has_probe=False)
    lost = lose(job)
    job.says(FOUND)
    job.entrance.actions['pay']['probe'] = job.probe
    job.entrance.restart()
    if by == 'operator':
        assert json.loads(job.operate('op', 'probe', lost.operation, '--json'))['verdict'] == 'found'
        job.operate('op', 'resolve', lost.operation, '--probe')
        assert job.show(lost)['state'] == 'completed'
    assert job.request(0).body == FOUND['response']


@pytest.mark.parametrize('rule', [{'downstream_key': 'X-Key'}, {'marker': {'at': '/note'}}], ids=['key', 'marker'])
def test_a_value_that_was_never_sent(start, rule):
    # The command may search for it, so its miss proves nothing.
    job = start('data', has_probe=False)
    lost = lose(job)
    job.says({'found': False})
    job.entrance.actions['pay'].update(rule, probe=job.probe)
    job.entrance.restart()
    ran = command('op', 'probe', lost.operation, '--data', job.entrance.data)
    assert 'inconclusive' in ran.stdout and 'did not carry' in ran.stdout


def test_an_operator_needs_no_run(start):
    # The run and its gateway have ended.
    job = start('run')
    lost = lose(job)
    job.entrance.end_clients()
    job.entrance.shell.stop_gateway()
    job.says(FOUND)
    job.operate('op', 'resolve', lost.operation, '--probe')
    assert job.show(lost)['state'] == 'completed'


def test_each_run_has_its_own_environment(start):
    # Neither the run that started the gateway nor the newest one lends its variables.
    job = start('run')
    entrance = job.entrance
    job.probe.update(command=['sh', '-c', 'echo "$OUTPUT"'], every='100ms')
    entrance.restart()
    outputs = {'first': FOUND, 'broken': None, 'repaired': {'found': True, 'response': {'id': 'pay_late'}},
               'newest': {'found': False}}
    for task, output in outputs.items():
        entrance.runs[Sender(task)] = entrance.shell.open(*entrance.options, env={'OUTPUT': json.dumps(output)})
    assert lose(job, task='first').body == FOUND['response']
    lost = lose(job, task='broken', invoice='second')
    entrance.runs.pop(Sender('broken')).end()
    entrance.shell.open(*entrance.options, env={'OUTPUT': json.dumps(outputs['newest'])})  # takes its place
    eventually(lambda: 'needs the environment' in json.dumps(job.show(lost)))
    assert job.request(0, task='repaired', invoice='second').body == {'id': 'pay_late'}
