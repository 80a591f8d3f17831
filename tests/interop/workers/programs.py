"""Starts programs in the home and the environment of a Shell."""
import subprocess

from harness.gate import ROOT

PROGRAM_SECONDS = 240


def python(version):
    return ROOT / f'build-interop/python-{version}/bin/python'


def start(shell, *command, **options):
    """The shell kills the process after the test."""
    shell.processes.append(subprocess.Popen([str(word) for word in command], cwd=shell.home, env=shell.variables,
                                            stdin=subprocess.DEVNULL, text=True, **options))
    return shell.processes[-1]


def output(shell, *command):
    process = start(shell, *command, stdout=subprocess.PIPE)
    stdout, _ = process.communicate(timeout=PROGRAM_SECONDS)
    assert process.returncode == 0, stdout
    return stdout
