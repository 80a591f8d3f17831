"""The drill of a command without a file."""
import re

import pytest

from harness.drilled import PAY, PAYS_TWO, command_of


@pytest.mark.slow
def test_deny_of_a_remembered_file_applies_to_the_first_run(user):
    """As it would to `run` without --config."""
    user.configure({}, undeclared='deny')
    user.run('run', '--config', user.file, '--data', 'state', '--', 'true')
    ran = user.run('drill', '--data', 'state', '--host', user.api.host, '--', *command_of('post /v1/other {}'))
    assert ran.returncode == 3 and 'undeclared' in ran.stdout and user.api.runs == [[]]


def test_each_case_has_its_own_task(user):
    """Its restart has the same one. A run and a wrapper inside the command use the temporary store too."""
    script = '"$COUNTERFOIL" run --data mine -- "$COUNTERFOIL" mcp --data mine --wrap -- cat\n'
    script += PAYS_TWO + '"$COUNTERFOIL" op list --json >>listed'
    ran = user.drill('no-fault restart', '--only', PAY, '--task', 'billing', script=script)
    assert ran.results == ['once', 'once'] and user.api.counts() == [2] * 4
    assert len(set(re.findall(r'billing-drill-\w+', (user.home / 'listed').read_text()))) == 4
    assert not (user.home / 'mine').exists() and not (user.home / '.local').exists()
