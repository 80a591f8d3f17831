"""A message names the real cause of a failure."""
import json
import os
import resource
import subprocess

import pytest

from harness.gate import BINARY


@pytest.mark.parametrize('text', ['', '\n\n', '# nothing yet\n', '---\n# nothing yet\n'])
@pytest.mark.parametrize('words', [('config', 'check'), ('serve', '--listen', '127.0.0.1:0')])
def test_file_without_settings(tmp_path, text, words):
    (tmp_path / 'empty.yaml').write_text(text)
    ran = subprocess.run([BINARY, *words, '--config', 'empty.yaml'], cwd=tmp_path, capture_output=True, text=True,
                         timeout=60, check=False)
    assert ran.returncode != 0 and 'the file has no settings' in ran.stderr


@pytest.mark.parametrize('megabytes', [20, 100])  # memory ends while it is edited, or while it is read
def test_host_file_beyond_the_memory_limit(tmp_path, megabytes):
    def run(*words):
        return subprocess.run([BINARY, *words], cwd=tmp_path, env={'HOME': str(tmp_path), 'PATH': os.defpath},
                              capture_output=True, text=True, timeout=60, check=False,
                              preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (150_000_000,) * 2))

    if run('--version').returncode != 0:
        pytest.skip('a sanitizer needs more address space')
    file = tmp_path / '.claude.json'
    content = json.dumps({'mcpServers': {'mail': {'command': 'true'}}})[:-1] + ', "a": [' + '0,' * megabytes * 500_000
    file.write_text(content + '0]}')
    ran = run('mcp', 'install', '--yes')
    assert ran.returncode != 0 and 'not enough memory' in ' '.join(ran.stderr.split())
    assert file.read_text() == content + '0]}'
