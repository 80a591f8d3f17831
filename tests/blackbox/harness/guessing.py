"""Observes which functions of version 1's guessing the real program calls, with tests/fault/breakpoints.c."""
import contextlib
import functools
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from .fault import find_library
from .gate import BINARY

SOURCE = pathlib.Path(__file__).resolve().parents[3] / 'src'
# Shared code calls these files in either version, to set up their state or to ask whether they apply.
UNWATCHED = {'account_keys.c', 'confirm.c', 'edits.c', 'former_keys.c', 'key_changes.c', 'key_history.c',
             'lost_writes.c', 'named.c', 'named_keys.c', 'repeat.c', 'replay_report.c', 'step_42_repeat.c',
             'tool_name.c', 'trace.c'}
PUBLIC_FUNCTION = re.compile(r'^(?!static)\w[^\n(;=]*?\b(\w+)\([^;{]*\)\n\{', re.MULTILINE)


@functools.cache
def functions():
    """By address. A static function is reached only through one of them. Empty if this build cannot be watched."""
    if not find_library('breakpoints'):
        return {}
    names = {name for file in SOURCE.rglob('version_1/*.c') if file.name not in UNWATCHED
             for name in PUBLIC_FUNCTION.findall(file.read_text())}
    symbols = subprocess.run(['nm', '--defined-only', BINARY], capture_output=True, text=True, check=True).stdout
    return {address: name for address, kind, name in map(str.split, symbols.splitlines())
            if kind in 'tT' and name in names}


@contextlib.contextmanager
def watch_guessing(directory):
    """Applies to shells, clocks and gateways made inside. Yields a function that returns the calls since its last."""
    if not functions():
        yield set
        return
    library = shutil.copy(find_library('breakpoints'), directory)
    lines = [str(BINARY.resolve()), *map(' '.join, functions().items()), '']
    pathlib.Path(f'{library}.list').write_text('\n'.join(lines))
    with open(f'{library}.log', 'w+') as log, pytest.MonkeyPatch.context() as patch:
        patch.setenv('LD_PRELOAD', f'{library} {os.environ.get("LD_PRELOAD", "")}'.strip())
        yield lambda: {line.split()[1] for line in log.read().splitlines()}


@pytest.fixture(scope='module', autouse=True)
def no_guessing(tmp_path_factory):
    """A module of version 2 tests imports this, and then fails at its end if any of its gateways has guessed."""
    with watch_guessing(tmp_path_factory.mktemp('guessing')) as calls:
        yield
        called = calls()
        assert not called, f'a version 2 gateway called {sorted(called)}'
