"""A central gateway reports what a business key withheld."""
import pytest

from harness.fleet import HOST

from .test_run import join


@pytest.mark.parametrize('task', [(), ('--task', 'order')], ids=['alone', 'task'])
def test_refunded_payment(start, api, shell, task):
    options = (*join(shell, start()), *task)
    reports = [shell.under(options, ('curl', '-sS', '-d', 'invoice=A', *(f'https://{HOST}/{path}' for path in paths)))
               .stderr for paths in (['bill', 'refunds'], ['bill', 'refunds'], ['bill'])]
    assert ['may have been undone' in report for report in reports] == [False, False, True]
    assert ' ago' in reports[1] and '--free-key' in reports[2] and api.effects('/bill') == 1
