"""Waiting that is reliable on a busy machine."""
import concurrent.futures
import itertools
import time

# How long a test waits for something that must happen. Only a failing test waits this long. It is
# below the gateway's default timeouts, so reaching one of those still fails the test.
WAIT_SECONDS = 25


def eventually(condition, seconds=None, what='the condition'):
    """Calls condition() until it returns a true value, and returns that.

    Use it for state that trails a response, such as a log line, a metric or an audit entry. `what` names that
    state in the failure. It may be a function, to describe the state at that time.
    """
    began = time.monotonic()
    deadline, pause = began + (WAIT_SECONDS if seconds is None else seconds), 0.005
    while not (value := condition()):
        assert time.monotonic() < deadline, f'timed out waiting for {what() if callable(what) else what}'
        time.sleep(pause)
        pause = min(2 * pause, 0.02 if time.monotonic() - began < 1 else 0.2)  # a condition may start a process
    return value


def wait_done(futures, count):
    """Wait until at least `count` of the futures are done; return (done, pending)."""
    list(itertools.islice(concurrent.futures.as_completed(futures, WAIT_SECONDS), count))
    return concurrent.futures.wait(futures, timeout=0)
