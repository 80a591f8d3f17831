"""The link that `serve` prints grants the operator role, so it goes only to a terminal."""
import os
import pty
import re
import subprocess

import pytest

from harness.client import Connection
from harness.gate import BINARY, config_file
from harness.waiting import WAIT_SECONDS


@pytest.fixture
def serve(tmp_path, upstream):
    """Returns the first line that `serve` writes to the second of two descriptors."""
    started = []

    def start(reading, writing, *options):
        started.append(subprocess.Popen(
            [BINARY, 'serve', '--config', config_file(tmp_path, upstream), '--data', tmp_path / 'data', *options,
             '--listen', '127.0.0.1:0', '--admin', '127.0.0.1:0'], stdout=writing, stderr=subprocess.DEVNULL))
        os.close(writing)
        with open(reading) as output:
            return output.readline().strip()
    yield start
    for process in started:
        process.terminate()
        process.wait(WAIT_SECONDS)


def test_a_terminal_gets_a_link(serve):
    port = re.search(r'console \(once\) http://127\.0\.0\.1:(\d+)/\S*#\S+$', serve(*pty.openpty()))[1]
    with Connection(int(port)) as connection:
        assert connection.request('GET', '/healthz').status == 200


@pytest.mark.parametrize('output, options', [(os.pipe, []), (pty.openpty, ['--no-sign-in-link'])])
def test_no_link(serve, output, options):
    assert re.search(r'admin on http://127\.0\.0\.1:\d+$', serve(*output(), *options))
