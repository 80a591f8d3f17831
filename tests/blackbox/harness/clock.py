"""The clock of the processes under test: tests/fault/clock.c, preloaded.

Pause the clock during the steps that must come before a short deadline, and advance it to reach
that deadline. Or configure a long one, and advance past it. Advance only after the timer has
started: for example, once the upstream has received the request.

On PostgreSQL, stored times follow the database's clock, which is real. Only in-process timers move.
"""
import contextlib
import mmap
import os
import time

import pytest

from .fault import IS_STATIC, find_library
from .gate import BINARY
from .postgres import ON_POSTGRES

RUNNING, PAUSED, WALL, BOOT, ADVANCES, LATEST, STARTS = range(7)  # struct control
PAUSED_SLOWDOWN = 100
NOT_PAUSED = 1 << 62
REAL_WAIT_SECONDS_MAX = 6
NOT_PRELOADED = 'a static program cannot preload the test clock'


def stored_seconds(on_postgres):
    """The length of a stored deadline: too long to pass by accident, except where the test has to wait for it."""
    return on_postgres if ON_POSTGRES or IS_STATIC else 600


class Clock:
    def __init__(self, directory):
        if IS_STATIC:
            pytest.skip(NOT_PRELOADED)
        library, file = find_library('clock'), directory / 'control'
        assert library, 'tests/fault/clock.so is missing from the build'
        file.write_bytes(bytes(mmap.PAGESIZE))
        with open(file, 'r+b') as opened:
            # Unlike struct.pack_into(), a view writes each field with a single store.
            self.fields = memoryview(mmap.mmap(opened.fileno(), 0)).cast('q')
        self.fields[PAUSED] = NOT_PAUSED
        self.fields[WALL] = time.time_ns() - time.monotonic_ns()
        asleep_ns = time.clock_gettime_ns(time.CLOCK_BOOTTIME) - time.monotonic_ns()
        self.fields[BOOT] = -1 if ON_POSTGRES else max(asleep_ns, 0)
        self.env = {'LD_PRELOAD': f'{library} {os.environ.get("LD_PRELOAD", "")}'.strip(),
                    'CLOCK_CONTROL': str(file), 'CLOCK_PROGRAM': str(BINARY)}

    def advance(self, seconds):
        assert self.fields[STARTS], 'no process was started with this clock'
        for field in RUNNING, PAUSED:
            self.fields[field] += round(seconds * 1e9)
        self.fields[ADVANCES] += 1

    def step(self, seconds):
        """Sets only the wall clock, as an administrator or NTP does."""
        self.fields[WALL] += round(seconds * 1e9)

    def sleep(self, seconds):
        """The machine is suspended, which the monotonic clock does not count."""
        self.fields[BOOT] += round(seconds * 1e9)
        self.step(seconds)

    def advance_stored(self, seconds):
        """Reaches a deadline that is in the store. On PostgreSQL, that takes real time."""
        if ON_POSTGRES:
            time.sleep(seconds)
        else:
            self.advance(seconds)

    @contextlib.contextmanager
    def paused(self):
        """The clock runs at a hundredth of its speed. A full stop would block the gateway's 1 ms timers forever."""
        real = time.monotonic_ns()
        self.fields[PAUSED] = real + self.fields[RUNNING] - real // PAUSED_SLOWDOWN
        try:
            yield
        finally:
            real = time.monotonic_ns()
            self.fields[RUNNING] = max(real // PAUSED_SLOWDOWN + self.fields[PAUSED], self.fields[LATEST]) - real
            self.fields[PAUSED] = NOT_PAUSED


class RealClock:
    """For the static program, which cannot preload a library: short advances take real time, and nothing pauses."""
    env = {}
    paused = contextlib.nullcontext

    def advance(self, seconds):
        if seconds > REAL_WAIT_SECONDS_MAX:
            pytest.skip(NOT_PRELOADED)
        time.sleep(seconds)

    def step(self, seconds):
        pytest.skip(NOT_PRELOADED)

    sleep = step

    advance_stored = advance
