"""In a terminal, a run's report has a row for each replayed write, and one hint."""
import json
import re

import pytest

from harness.gate import BINARY
from harness.run import Shell
from harness.screen import on_screen
from harness.upstream import Upstream

ACTIONS = {'pay': {'route': 'POST /pay', 'unique': {'by': ['invoice']}},
           'login': {'route': 'POST /login', 'unique': {'by': ['password']}}}


@pytest.fixture
def run(tmp_path):
    """Sends each body in a run, and returns its screen."""
    shell, api = Shell(tmp_path), Upstream()
    options = shell.configure(version=2, upstreams={'default': {'url': api.url}}, actions=ACTIONS)

    def start(path, *bodies, end='exit 0', in_terminal=True):
        script = f'for body; do curl -s -o /dev/null --json "$body" {api.url}{path}; done; {end}'
        command = ('sh', '-c', script, 'sh', *map(json.dumps, bodies))
        if not in_terminal:
            return shell.under(options, command).stderr
        shown = on_screen([BINARY, 'run', *options, '--', *command], env=shell.variables, cwd=tmp_path)
        print(shown)
        return shown

    start.api = api
    yield start
    shell.stop()
    api.stop()


def invoices(count):
    return [{'invoice': f'INV-{number}'} for number in range(count)]


def test_each_business_key_of_an_action_has_a_row(run):
    run('/pay', *invoices(6))
    shown = run('/pay', *invoices(6), *invoices(1))
    rows = [re.sub(r'from \w+ ago', 'AGE', ' '.join(line.split())) for line in shown.lines[1:6]]
    assert rows == ['replayed pay AGE (2 times) invoice=INV-0', 'replayed pay AGE invoice=INV-1',
                    'replayed pay AGE invoice=INV-2', 'replayed pay AGE invoice=INV-3', 'and 2 more']
    assert shown.text.count('`counterfoil op') == 1 and run.api.effects() == 6


def test_action_with_both_kinds_of_replay_has_one_row(tmp_path):
    # A retry with the same idempotency key is a plain replay, and one without a key is replayed under `for`.
    shell, api = Shell(tmp_path), Upstream()
    try:
        options = shell.configure(version=2, upstreams={'default': {'url': api.url}}, actions={
            'notify': {'route': 'POST /notify', 'unique': {'per': 'content', 'for': '10m'}}})
        send = f"curl -s -o /dev/null --json '{{}}' {api.url}/notify"
        script = f'{send} -H "Idempotency-Key: a"; {send} -H "Idempotency-Key: a"; {send}'
        shown = on_screen([BINARY, 'run', *options, '--', 'sh', '-c', script], env=shell.variables, cwd=tmp_path)
        print(shown)
        (row,) = [line for line in shown.lines if 'replayed  notify' in line]
        assert row.endswith('(2 times)') and 'an identical repeat was replayed under `for`' in shown.text
        assert api.effects() == 1
    finally:
        shell.stop()
        api.stop()


def test_pipe_keeps_its_lines(run):
    report = run('/pay', *invoices(2), *invoices(2), in_terminal=False)
    assert re.search(r'POST \S+/pay: replayed from up to \w+ ago \(2 times\)\. See `counterfoil op show op_', report)
    assert 'INV-' not in report


def test_row_is_masked_escaped_and_cut(run):
    secret, wide = {'password': 'hunter2-hunter2'}, {'invoice': '\x1b[2J\n' + 'x' * 200}
    assert 'replayed login' in (shown := run('/login', secret, secret)).text and 'hunter2' not in shown.raw
    shown = run('/pay', wide, wide)
    assert len(shown.lines[1]) == 80 and shown.lines[1].endswith('x…') and '\x1b' not in shown.raw


def test_failed_command_may_not_have_reached_a_write(run):
    """Only a write that no action covers is then a sign of a wrong route."""
    assert 'matched nothing' not in run('/pay', *invoices(1), end='exit 3').text
    assert 'matched nothing' in run('/other', *invoices(1), end='exit 3').text
    assert 'it was not protected' in run('/pay', *invoices(1)).text
