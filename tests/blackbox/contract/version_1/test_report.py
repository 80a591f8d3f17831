"""The case of ../table/test_report.py in which a wrapper has no file."""
import re

from .. import test_keyed
from ..table import test_report as shared
from ..table.test_report import SENDER, end

one_system_root, start = test_keyed.one_system_root, shared.start


def test_wrapper_under_a_central_gateway(start):
    central, job = start('gateway', 'pay'), start('wrapped', 'pay')
    job.entrance.runs[SENDER] = central.entrance.run(SENDER)
    job.entrance.options = ()
    job.is_sent()
    job.request(0)
    summary, report = end(job)
    assert summary == '2 writes, 1 held'
    assert re.search('default: its records stay on this machine.*Share servers over HTTP', report), report
    assert 'follows version 1' in report and 'default/pay: replayed' not in report
