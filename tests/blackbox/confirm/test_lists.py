"""The list of a restart or a reworded retry, beyond the table: scans, crashes, forms and what it costs."""
import concurrent.futures
import time
import uuid

import pytest

from harness.metrics import sample
from harness.postgres import ON_POSTGRES
from harness.upstream import Hold, answer, drop, held

from .test_after_error import CONFIRM, file, forge, lost, shell, tracker  # noqa: F401

pytestmark = pytest.mark.every_case


def post(gate, path, attempt=1, **options):
    return gate.post(path, account='Bearer a', timeout=20, **options,
                     headers=[('Counterfoil-Task', 'job-1'), ('Counterfoil-Attempt', str(attempt)),
                              *([('Content-Type', 'application/x-www-form-urlencoded')] if 'body' in options else [])])


def listed(response):
    assert (response.status, response.slug) == (422, 'possible-repeat'), response.body
    return response.json()['message']


def test_restart_scans_for_another_actions_late_write(start_gate, forge):  # noqa: F811
    settings = file(forge, settle='1m')
    settings['actions']['note'] = {'route': 'POST /notes', 'unique': CONFIRM}
    gate = start_gate(config=settings)
    forge.faults.append(answer(504, works=False))
    post(gate, forge.path, json={'title': 'Pump leaks'})
    with concurrent.futures.ThreadPoolExecutor() as pool:
        refusal = pool.submit(post, gate, '/notes', 2, json={'text': 'Reported'})
        time.sleep(0.3)
        forge.add({'title': 'Pump leaks'})
        assert 'ID 1' in listed(refusal.result())
    assert post(gate, '/notes', 2, json={'text': 'Reported'}).status == 201 and forge.posts == 1


@pytest.mark.parametrize('attempt', [1, 2])
def test_write_that_proves_absent_stops_nothing(tracker, forge, attempt):  # noqa: F811
    gate = tracker.start(lost(drop()), settle='1s')
    post(gate, forge.path, json={'title': 'Pump leaks'})
    for title in 'The pump is leaking', 'Order a seal':
        assert post(gate, forge.path, attempt, json={'title': title}).status == 201
    assert len(forge.items) == 2


def test_absent_write_is_named_beside_a_list(tracker, forge):  # noqa: F811
    gate = tracker.start(lost(drop()), settle='1s')
    post(gate, forge.path, json={'title': 'Pump leaks'})
    post(gate, forge.path, json={'title': 'Book a plumber'})
    made, _, absent = listed(post(gate, forge.path, 2, json={'title': 'Other'})).partition('Not made')
    assert 'Book a plumber' in made and 'Pump leaks' not in made and 'Pump leaks' in absent


def test_automatic_retry_of_an_sdk_does_not_pass_the_list(tracker, forge):  # noqa: F811
    gate = tracker.start()
    post(gate, forge.path, json={'title': 'Pump leaks'})
    headers = [('Counterfoil-Task', 'job-1'), ('Counterfoil-Attempt', '2'), ('User-Agent', 'OpenAI/Python 2.1')]
    first, second = str(uuid.uuid4()), str(uuid.uuid4())
    assert [gate.post(forge.path, key, account='Bearer a', json={'title': 'Order a seal'}, headers=headers).status
            for key in (first, first, second)] == [422, 422, 201]
    assert forge.posts == 2


def test_wait_that_runs_out_is_named(tracker, forge):  # noqa: F811
    gate = tracker.start(lost(drop()), wait='1s', settle='1m')
    post(gate, forge.path, json={'title': 'Pump leaks'})
    assert 'wait ran out' in listed(post(gate, forge.path, 2, json={'title': 'The pump is leaking'}))


def test_write_that_a_crash_interrupted_stops_a_reworded_retry(tracker, forge):  # noqa: F811
    gate = tracker.start(held(hold := Hold()), wait='1s')
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(post, gate, forge.path, json={'title': 'Pump leaks'})
        hold.wait_entered()
        gate.kill9()
    hold.release()
    gate.restart()
    assert 'Pump leaks' in listed(post(gate, forge.path, json={'title': 'The pump is leaking'}))
    gate.stop()
    gate.restart()
    assert post(gate, forge.path, json={'title': 'The pump is leaking'}).status == 201 and forge.posts == 2


@pytest.mark.parametrize('first, again', [
    ({'body': b'token=hunter2&to=ada&text=Pump+leaks'}, {'body': b'token=hunter2&text=Other'}),
    ({'json': {**{f'id{number}': number for number in range(20)}, 'z': {'text': 'Pump leaks'}}}, {'json': {}})],
    ids=['form', 'text after many IDs'])
def test_values_are_shown_masked_and_stored_encrypted(start_gate, upstream, path, forge, first, again):  # noqa: F811
    gate = start_gate(config=file(forge, route=f'POST {path}'))
    assert post(gate, path, **first).status == 201
    text = listed(post(gate, path, 2, **again))
    assert 'Pump leaks' in text and 'hunter2' not in text and upstream.effects(path) == 1
    assert not any(b'Pump' in each.read_bytes() for each in gate.data.glob('counterfoil.db*'))


@pytest.mark.parametrize('is_secret', [False, True])
def test_values_of_nested_fields_are_shown_unless_one_is_secret(start_gate, path, forge, is_secret):  # noqa: F811
    fields = {'issue': {'type': 'object', 'fields': {'subject': {'type': 'string', 'secret': is_secret}}}}
    gate = start_gate(config=file(forge, route=f'POST {path}', fields=fields))
    assert post(gate, path, json={'issue': {'subject': 'Pump leaks'}}).status == 201
    assert ('Pump leaks' in listed(post(gate, path, 2, json={'issue': {'subject': 'Other'}}))) != is_secret


def test_values_beside_the_declared_fields_are_shown(start_gate, path, forge):  # noqa: F811
    gate = start_gate(config=file(forge, route=f'POST {path}', fields={'project': {'type': 'integer'}},
                                  unknown_fields='keep'))
    assert post(gate, path, json={'project': 7, 'subject': 'Pump leaks'}).status == 201
    assert 'Pump leaks' in listed(post(gate, path, 2, json={'project': 7}))


@pytest.mark.skipif(ON_POSTGRES, reason="a gateway's background work commits too")
def test_first_attempt_takes_two_commits_for_each_write(start_gate, path, forge):  # noqa: F811
    gate = start_gate(config=file(forge, route=f'POST {path}'))

    def commits(number):
        before = sample(gate, 'commit_seconds_count')
        assert gate.post(path, account='Bearer a', json={'number': number},
                         headers=[('Counterfoil-Task', f'job-{number}'), ('Counterfoil-Attempt', '1')]).status == 201
        return sample(gate, 'commit_seconds_count') - before

    assert min(commits(number) for number in range(5)) == 2  # the purge commits now and then


def test_run_warns_without_a_task(shell, forge):  # noqa: F811
    options = shell.configure(**file(forge))
    assert ['add --task' in shell.under([*options, *task], ['true']).stderr
            for task in ([], ['--task', 'job-1'])] == [True, False]
