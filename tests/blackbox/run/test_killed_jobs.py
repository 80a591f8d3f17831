"""Ordinary jobs, killed and restarted under `--task ID`, finish with each effect once.

COUNTERFOIL_KILL_SEEDS=10 runs ten histories of each job instead of one.
"""
import collections
import json
import os
import pathlib
import sys

import pytest

from harness.restarts import Restarts

from .files import protect

SCRIPT, ROWS = pathlib.Path(__file__).with_name('import_job.py'), 18
Job = collections.namedtuple('Job', 'traits status copies limited victims', defaults=((), 201, 1, (), ('job', 'job')))
JOBS = {
    'alone': Job(),
    'six threads': Job(['threads']),
    'two copies': Job(copies=2),
    'status 200': Job(status=200),
    'only what is missing': Job(['missing']),
    'carries on after 429': Job(limited=('row-2', 'row-4', 'row-16')),
    'uneven threads': Job(['threads', 'uneven']),
    'gateway killed': Job(victims=('gateway', 'gateway request')),
    'job and gateway killed': Job(victims=('both', 'both request')),
}


class Table:
    def __init__(self, job):
        self.rows, self.status, self.limited = [], job.status, set(job.limited)

    def ids(self):
        return {row: f'id-{number}' for number, row in enumerate(self.rows)}

    def respond(self, request):
        if request.method == 'GET':
            return 200, self.ids()
        row = request.json()['row']
        if row in self.limited:
            self.limited.remove(row)
            return 429, {}
        self.rows.append(row)
        return self.status, {'id': self.ids()[row]}


def resolve_truthfully(shell, options, table):
    """The operator knows only what `op show` and the upstream say. After a crash, a retry supplies the preview."""
    shell.under(options, ['true'])  # starts the gateway
    for operation in shell.ask('op', 'list', '--state', 'unknown')['operations']:
        preview = shell.ask('op', 'show', operation['id']).get('request_preview')
        if not preview:
            continue
        row = json.loads(preview['body'])['row']
        (shell.home / 'found.json').write_text(json.dumps({'id': table.ids().get(row)}))
        verdict = ('--happened', '--response', 'found.json') if row in table.rows else ('--did-not',)
        shell.ask('op', 'resolve', operation['id'], *verdict, '--why', 'looked at the table')


@pytest.mark.parametrize('seed', range(int(os.environ.get('COUNTERFOIL_KILL_SEEDS', '1'))))
@pytest.mark.parametrize('name', JOBS)
def test_job_finishes_with_each_row_once(shell, request, name, seed):
    job, table = JOBS[name], Table(JOBS[name])
    server = Restarts(shell, table.respond)
    request.addfinalizer(server.stop)
    server.plan_kills(f'{name} {seed}', ROWS - 1, job.victims)
    options = protect(shell, server, 'POST /rows', unique={'per': 'task', 'by': ['row']}, upstream={'same_user': True})
    operator = None if 'job' in job.victims else lambda: resolve_truthfully(shell, options, table)
    ids = server.finish([*options, '--task', f'{name} {seed}'],
                        [sys.executable, '-IS', SCRIPT, server.url, ROWS, *job.traits],
                        job.copies, operator, failures=len(job.victims if operator else job.limited))
    assert ids == table.ids() and len(ids) == len(table.rows) == ROWS
