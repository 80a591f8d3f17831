"""examples/billing-agent: the commands of its README end as its table says. Effects are counted at the servers."""
import os
import re
import runpy
import shlex
import signal
import subprocess
import sys
import time

import pytest
import yaml

from harness.gate import ROOT
from harness.waiting import WAIT_SECONDS
from harness.walk import section

EXAMPLE = ROOT / 'examples' / 'billing-agent'
README = (EXAMPLE / 'README.md').read_text()
MOCKS = runpy.run_path(str(EXAMPLE / 'servers.py'))
# By the table's column.
SETUPS = 'direct', 'no-probe', 'file'
ROWS = [[cell.strip(' `') for cell in row.split('|')]
        for row in re.findall(r'^\|(.*)\|$', section(README, 'Try the other faults'), re.M)[2:]]
[FILE] = re.findall(r'^counterfoil run (.*) -- python3 agent.py$', README, re.M)
# The exit status, the payments and the receipts of each invoice, and the number of invoices that are marked paid.
ENDINGS = {
    'Once': (0, [1, 1, 1], [1, 1, 1], 3),
    'Pays twice': (0, [1, 2, 1], [1, 1, 1], 3),
    'Two receipts': (0, [1, 1, 1], [1, 2, 1], 3),
    'Both twice': (0, [1, 2, 1], [1, 2, 1], 3),
    'Stops, paid': (1, [1, 1, 0], [1, 0, 0], 1),
    'Stops, unpaid': (1, [1, 0, 0], [1, 0, 0], 1),
}


class Trial(MOCKS['Billing']):
    """The example on free ports."""

    def __init__(self, shell, setup, fault):
        super().__init__(fault)
        self.shell = shell
        self.servers = {port: MOCKS['Server'](0, self) for port in ('9100', '9101')}
        self.options = [] if setup == 'direct' else shlex.split(self.localize(FILE))
        if self.options:
            settings = yaml.safe_load(self.localize((EXAMPLE / 'counterfoil.yaml').read_text()))
            if setup == 'no-probe':
                del settings['actions']['payments.create']['probe']
            shell.declare(**settings)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for server in self.servers.values():
            server.shutdown()
            server.server_close()

    def localize(self, text):
        return re.sub('910[01]', lambda port: str(self.servers[port[0]].server_port), text)

    def stall(self):
        """Makes the agent time out now. Its retry usually arrives before the response, but either order must work."""
        os.kill(int((self.shell.home / 'pid').read_text()), signal.SIGALRM)
        time.sleep(1.3)

    def run(self, flags):
        urls = self.localize('--api http://127.0.0.1:9100 --mcp http://127.0.0.1:9101/mcp')
        command = ['sh', '-c', 'echo $$ >pid; exec "$@"', 'sh', sys.executable, EXAMPLE / 'agent.py',
                   *f'{urls} --timeout 600 {flags}'.split()]
        ran = self.shell.under(self.options, command, seconds=3 * WAIT_SECONDS) if self.options else subprocess.run(
            command, cwd=self.shell.home, env=self.shell.variables, capture_output=True, text=True,
            timeout=3 * WAIT_SECONDS)
        print(ran.stdout, ran.stderr)
        assert 'Traceback' not in ran.stderr
        assert ran.returncode or 'matched nothing' not in ran.stderr
        assert self.paid_by.items() <= {(payment['invoice_id'], payment['id']) for payment in self.payments}
        return ran.returncode, self.count(self.payments), self.count(self.receipts), len(self.paid_by)

    def count(self, effects):
        return [sum(effect['invoice_id'] == invoice for effect in effects) for invoice in self.invoices]


def test_table_promises_all_nine_faults_with_the_file():
    """The other tests take their cases from it."""
    assert len(ROWS) == 9 and [column.count('Once') for column in list(zip(*ROWS))[3:]] == [2, 7, 9]


def check_ending(trial, fault, flags, ending):
    if '--crash' in flags:
        assert trial.run(flags) == (1, [1, 1, 0], [1, 1, 0], 1)
    assert trial.run(flags.replace('--crash', '')) == ENDINGS[ending]
    assert len(trial.tokens) == 1 + ('--crash' in flags)
    assert not (fault and trial.faults), 'no request met the fault'


@pytest.mark.parametrize('setup, fault, flags, ending', [
    pytest.param(setup, fault, flags, ending, id=f'{setup}-{name.lower().replace(" ", "-")}',
                 marks=[pytest.mark.every_case] if setup == 'file' else [])
    for name, fault, flags, *endings in ROWS for setup, ending in zip(SETUPS, endings)])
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
    with Trial(shell, 'no-probe', 'lost-response') as trial:
        assert [trial.run('--reword') for _ in range(2)] == [ENDINGS['Stops, paid']] * 2
