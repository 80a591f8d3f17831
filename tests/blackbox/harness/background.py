"""Ends the background gateways that tests' commands started. They detach, and would idle for ten minutes."""
import contextlib
import os
import pathlib
import signal


def gateways_below(directory: pathlib.Path) -> list[int]:
    """The process IDs of those whose data directory is, or was, below this one."""
    command = b'\0serve\0--background\0--data\0' + os.fsencode(directory.resolve()) + b'/'
    found = []
    for file in pathlib.Path('/proc').glob('[0-9]*/cmdline'):
        with contextlib.suppress(OSError):
            if command in file.read_bytes():
                found.append(int(file.parent.name))
    return found


def end_gateways_below(directory: pathlib.Path) -> None:
    for pid in gateways_below(directory):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
