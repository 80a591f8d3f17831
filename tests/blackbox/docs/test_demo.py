"""counterfoil demo: a real curl against the sandbox, which counts the payments."""
import os
import re
import signal
import subprocess

import pytest

from harness.gate import BINARY


@pytest.fixture
def demo(tmp_path):
    def start(**variables):
        env = {**os.environ, 'HOME': str(tmp_path), 'TMPDIR': str(tmp_path), **variables}
        return subprocess.Popen([BINARY, 'demo'], env=env, cwd=tmp_path, text=True, start_new_session=True,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
    return start


def test_the_retry_pays_twice_only_without_the_gateway(demo, tmp_path, upstream):
    # Shows the duplicate and its cure, whatever the user's proxy, API key and curl settings.
    (tmp_path / '.curlrc').write_text(f'proxy = {upstream.url}\n')
    running = demo(http_proxy=upstream.url, COUNTERFOIL_KEY='cfk_' + 'A' * 43)
    output, _ = running.communicate(timeout=120)
    assert running.returncode == 0, output
    assert re.findall(r'Payments made: (\d+)', output) == ['2', '1'] and 'replayed' in output
    assert '  version: 2\n' in output and 'empty store' not in output and str(tmp_path) not in output
    assert os.listdir(tmp_path) == ['.curlrc']


def test_an_interrupted_demo_leaves_nothing(demo, tmp_path):
    # Shows that Ctrl-C under the gateway removes its files. The output ends only once the sandbox has exited.
    running = demo()
    assert 'Under counterfoil run:\n' in running.stdout and running.stdout.readline()
    os.killpg(running.pid, signal.SIGINT)
    running.communicate(timeout=120)
    assert os.listdir(tmp_path) == []


def test_without_curl(demo, tmp_path):
    # Shows that the error names the fix.
    running = demo(PATH=str(tmp_path))
    assert 'install curl' in running.communicate(timeout=60)[0] and running.returncode == 1
