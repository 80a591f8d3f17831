"""The drill with a version 2 file."""
import json
import re
import shlex
import sys

import pytest

from harness.drilled import PAY, PAYS_TWO
from run.test_billing_agent import EXAMPLE, README, Trial

from .test_command import KEYED, probed

PER_TASK = {'unique': {'per': 'task', 'by': ['invoice']}}


@pytest.mark.parametrize('pay, options', [(probed(), ()), (PER_TASK, ('--task', 'billing'))])
def test_declared_write_passes(user, pay, options):
    user.configure(pay)
    ran = user.drill('no-fault lost-response restart', *options)
    assert (ran.returncode, ran.results) == (0, ['once', 'held' if options else 'once', 'once'])
    assert user.api.counts() == [2] * 5
    assert not options or '`marker`' in ran.cases[1]['advice']


def test_expected_writes_are_learned_without_the_key(user):
    user.configure({'unique': {'per': 'task'}})
    ran = user.drill('no-fault', '--task', 'billing', script='post /v1/payments {}; post /v1/payments {}')
    assert (ran.results, user.api.counts()) == (['missing'], [2, 2, 1])


@pytest.mark.parametrize('pay, script, case, result, advice', [
    (None, PAYS_TWO, 'restart', 'twice', 'natural: true'),
    ({}, PAYS_TWO, 'no-fault', 'stuck', 'unique: {by: [FIELD]}'),
    (KEYED, PAYS_TWO.replace('acme', "'$$'"), 'restart', 'stuck', 'may_differ'),
    (KEYED, PAYS_TWO.replace('; done', ' -H "Authorization: Bearer $$"; done'), 'restart', 'stuck', 'same_user'),
], ids=['undeclared', 'no key', 'reworded', 'new token'])
def test_advice_names_version_2_settings(user, pay, script, case, result, advice):
    user.configure(pay)
    ran = user.drill(case, script=script)
    assert (ran.returncode, ran.results) == (1, [result]) and advice in ran.cases[0]['advice']


@pytest.mark.slow
def test_billing_agent_passes_its_drill(user):
    """A receipt has no probe, so an unknown one is held."""
    with Trial(None, 'direct', '') as trial:
        (user.home / 'counterfoil.yaml').write_text(trial.localize((EXAMPLE / 'counterfoil.yaml').read_text()))
        options, flags = re.search('^counterfoil (drill .*) -- python3 agent.py(.*)', README, re.M).groups()
        flags += ' --api http://127.0.0.1:9100 --mcp http://127.0.0.1:9101/mcp --timeout 60'
        ran = user.run(*shlex.split(trial.localize(options)), '--report', 'json', '--',
                       sys.executable, EXAMPLE / 'agent.py', *trial.localize(flags).split())
    results = {route['name']: [case['result'] for case in route['cases']]
               for route in json.loads(ran.stdout)['scenarios']}
    assert ran.returncode == 0 and results[PAY] == ['once'] * 6
    assert results['tool:send_receipt'] == ['once', 'held', 'held', 'held', 'once', 'once']
