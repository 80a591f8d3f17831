"""These tests start third-party tools, so they run only under ../conversations/isolate."""
import collections

import pytest

from comparison.trial import NAME
from conversations.conftest import isolated
from harness.certs import Certificates

__all__ = ['isolated']


@pytest.fixture(scope='package')
def certs(tmp_path_factory):
    return Certificates(tmp_path_factory.mktemp('certs'), NAME)


def pytest_terminal_summary(terminalreporter):
    reports = [report for outcome in ('passed', 'failed') for report in terminalreporter.getreports(outcome)]
    tally = collections.Counter(value for report in reports for name, value in report.user_properties
                                if name == 'verdict')
    terminalreporter.write_line('With the gateway: ' + ', '.join(f'{tally[name]} {name}' for name in sorted(tally)))
