"""Helpers for tests that change the file while its business keys live."""
import re
import shlex

from harness.gate import command


def accept(refusal, *options):
    """Pastes the command that the last refusal names."""
    ran = command(*shlex.split(re.findall('`counterfoil (config accept .*?)`', refusal)[-1]), *options)
    assert ran.returncode == 0, ran.stderr


def reload(gate, config):
    """Returns the refusal, or '' if the file has loaded."""
    since = len(gate.log)
    gate.reload(config)
    line = gate.wait_log('"reload', since)
    return line if 'reload-refused' in line else ''


def confirm_move(refusal):
    assert 'until you confirm the move' in refusal
    accept(refusal)


def result_of(upstream, send):
    """'sent', 'replayed', or the status that send() returns."""
    before = upstream.effects()
    status = send()
    return 'sent' if upstream.effects() > before else 'replayed' if status < 300 else status
