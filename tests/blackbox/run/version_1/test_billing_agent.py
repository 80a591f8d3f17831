"""examples/billing-agent with the command and the file of release 0.6.0."""
import pathlib
import shlex

import pytest
import yaml

from .. import test_billing_agent as current
from ..test_billing_agent import ENDINGS, ROWS, check_ending

FILE = pathlib.Path(__file__).with_name('billing_agent.yaml')
ONLY = ('--task billing --host 127.0.0.1:9100 --host 127.0.0.1:9101 '
        '--only "POST /v1/payments by invoice_id" --only "tool:send_receipt by invoice_id"')


class Trial(current.Trial):
    def __init__(self, shell, setup, fault):
        super().__init__(shell, 'direct', fault)
        self.options = (shlex.split(self.localize(ONLY)) if setup == 'only' else
                        shell.configure(**yaml.safe_load(self.localize(FILE.read_text()))))


@pytest.mark.parametrize('setup, fault, flags, ending', [
    pytest.param(setup, fault, flags, ending, id=f'{setup}-{name.lower().replace(" ", "-")}')
    for name, fault, flags, _, *endings in ROWS for setup, ending in zip(('only', 'file'), endings)])
def test_agent_ends_as_the_table_says(shell, setup, fault, flags, ending):
    """Each start has its own access token."""
    with Trial(shell, setup, fault) as trial:
        check_ending(trial, fault, flags, ending)


@pytest.mark.slow
@pytest.mark.parametrize('fault', ['lost-response', 'payment-503'])
def test_probe_also_decides_a_reworded_retry(shell, fault):
    """A payment that the probe finds keeps its business key, and an absent one frees it."""
    with Trial(shell, 'file', fault) as trial:
        assert trial.run('--reword') == ENDINGS['Once']


@pytest.mark.slow
def test_restart_does_not_repeat_an_unknown_payment(shell):
    """Without a probe, neither a new token nor new wording gets past the business key."""
    with Trial(shell, 'only', 'lost-response') as trial:
        assert [trial.run('--reword') for _ in range(2)] == [ENDINGS['Stops, paid']] * 2
