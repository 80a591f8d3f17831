"""A start applies edits to the runs that are under way, and reloads nothing without one."""
import json
import pathlib

import pytest

from harness.waiting import eventually

from .files import declare, protect

PAY = {'route': 'POST /x', 'unique': {'by': ['invoice']}}


def pay(run, server):
    return run.curl('--json', '{"invoice": "a"}', f'{server.url}/x')[0]


def start_another(shell, options):
    ran = shell.under(options, ['true'])
    assert ran.returncode == 0, ran.stderr


def reloads(shell):
    return (shell.data / 'gate.log').read_text().count('"reloaded"')


@pytest.mark.every_case
@pytest.mark.parametrize('edited', ['file', 'profile'])
def test_an_edit_reaches_a_run_that_is_under_way(shell, plain, edited):
    profile = shell.home / 'api.yaml'
    profile.write_text(json.dumps({'actions': {'other': {'route': 'POST /other'}}}))
    options = declare(shell, plain, {}, {'profile': str(profile)})
    run = shell.open(*options)
    start_another(shell, options)
    assert [pay(run, plain), pay(run, plain), plain.effects()] == [201, 201, 2]

    if edited == 'file':
        declare(shell, plain, {'pay': PAY}, {'profile': str(profile)})
    else:
        profile.write_text(json.dumps({'actions': {'pay': {'route': 'POST /x'}}}))
    start_another(shell, options)
    for _ in range(2):
        assert run.curl('-H', 'Idempotency-Key: k', '--json', '{"invoice": "a"}', f'{plain.url}/x')[0] == 201
    assert plain.effects() == 3


def test_a_replaced_named_file_reaches_a_run_that_is_under_way(shell, api, certs):
    roots = shell.home / 'roots.pem'
    roots.write_bytes(certs.other_certificate.read_bytes())
    options = declare(shell, api, {'pay': PAY}, {'ca_file': str(roots)})
    run = shell.open(*options)
    assert pay(run, api) >= 500 and api.effects() == 0

    roots.write_bytes(certs.ca.read_bytes())
    start_another(shell, options)
    assert [pay(run, api), pay(run, api), api.effects()] == [201, 201, 1]


def test_the_gateway_reloads_only_after_an_edit(shell, plain):
    options = protect(shell, plain)
    for _ in range(3):
        start_another(shell, options)
    start_another(shell, protect(shell, plain, 'POST /x', 'POST /y'))
    eventually(lambda: reloads(shell) > 0)
    assert reloads(shell) == 1


def test_an_unchanged_file_is_still_checked_against_the_stored_keys(shell, plain):
    """Another file has meanwhile paid under a business key that this one would free."""
    actions = {'pay': {**PAY, 'unique': {'by': ['${FIELD}']}}}
    options = declare(shell, plain, actions)
    assert shell.under(options, ['true'], {'FIELD': 'order'}).returncode == 0
    run = shell.open(*options, env={'FIELD': 'invoice'})
    assert pay(run, plain) == 201
    run.end()

    refused = shell.under(options, ['true'], {'FIELD': 'order'})
    assert refused.returncode == 2 and 'would free 1 live key' in refused.stderr


def test_a_start_does_not_take_the_settings_of_a_run_with_other_variables(shell, plain):
    """The first run lacks the variable, so its file had the default."""
    options = declare(shell, plain, {'pay': {**PAY, 'route': 'POST /${ROUTE:-other}'}})
    first = shell.open(*options)
    second = shell.open(*options, env={'ROUTE': 'x'})
    assert [pay(second, plain), pay(second, plain), plain.effects()] == [201, 201, 1]
    assert [pay(first, plain), plain.effects()] == [201, 2]


def test_settings_outlive_the_run_that_loaded_them(shell, plain):
    options = declare(shell, plain, {'pay': {**PAY, 'fields': {'invoice': {'type': 'string', 'pattern': 'a+'}}}})
    start_another(shell, options)
    run = shell.open(*options)
    for _ in range(3):
        start_another(shell, options)
    assert [pay(run, plain), pay(run, plain), plain.effects()] == [201, 201, 1]
    assert run.curl('--json', '{"invoice": "b"}', f'{plain.url}/x')[0] >= 400 and plain.effects() == 1


def bytes_read(shell) -> int:
    pid = json.loads((shell.data / 'gate.json').read_text())['pid']
    return int(pathlib.Path(f'/proc/{pid}/io').read_text().split()[1])


def test_a_variable_that_differs_between_jobs_reloads_no_other_run(shell, plain) -> None:
    """Each reload would read the file, which a comment makes larger than all else that the gateway reads."""
    options = declare(shell, plain, {'pay': PAY}, reads=['POST /jobs/${JOB}'])
    size = options[1].write_text(options[1].read_text() + '\n' + f'# {"x" * 100}\n' * 5000)
    costs = []
    shell.open(*options, env={'JOB': 'open'})
    for job in range(8):
        before = bytes_read(shell)
        assert shell.under(options, ['true'], {'JOB': job}).returncode == 0
        costs.append(round((bytes_read(shell) - before) / size))
    assert costs[0] > 0 and costs[-1] <= costs[0]


def test_an_ended_run_that_cannot_load_an_edit_is_tried_once(shell, plain) -> None:
    start_another(shell, declare(shell, plain, {'pay': PAY}))
    options = declare(shell, plain, {'pay': PAY}, reads=['POST /jobs/${JOB}'])
    for job in range(3):
        assert shell.under(options, ['true'], {'JOB': job}).returncode == 0
    assert shell.run('stop', '--data', shell.data).returncode == 0
    lines = [json.loads(line) for line in (shell.data / 'gate.log').read_text().splitlines()]
    assert sum(line['event'] == 'reload-refused' and 'line' not in line for line in lines) == 1
