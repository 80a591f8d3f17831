"""The guide of the bindings: its examples run, in both languages, and print what it says."""
import os
import subprocess
import sys

import pytest

from harness.gate import ROOT
from harness.walk import blocks, expected_pattern


def test_the_examples(start_gate, sandbox, tmp_path):
    # Shows that each library example of docs/guide/clients.md works when installed, and prints what is shown.
    gate = start_gate(None, (ROOT / 'examples' / 'callers.yaml').read_text().replace(':9000', f':{sandbox.port}'))
    api_key = gate.key('shop', 'release')['key']
    (tmp_path / 'node_modules').mkdir()
    (tmp_path / 'node_modules' / 'counterfoil').symlink_to(ROOT / 'bindings' / 'npm')
    steps = blocks((ROOT / 'docs' / 'guide' / 'clients.md').read_text().partition('## From Python')[2], 'try')
    examples, outputs = steps[0::2], steps[1::2]
    assert {language for language, _ in examples} == {'python', 'javascript'} and len(examples) == len(outputs) == 2
    for (language, code), (_, shown) in zip(examples, outputs):
        program = tmp_path / ('example.py' if language == 'python' else 'example.mjs')
        program.write_text(code.replace('127.0.0.1:8080', f'127.0.0.1:{gate.port}'))
        done = subprocess.run([sys.executable if language == 'python' else 'node', str(program)], capture_output=True,
                              text=True, timeout=60, env={
                                  **os.environ, 'PYTHONPATH': str(ROOT / 'bindings' / 'python'),
                                  'COUNTERFOIL_CREDENTIAL': api_key,
                                  'COUNTERFOIL_JOURNAL': str(tmp_path / 'state' / 'journal.db')})
        assert (done.returncode, done.stderr) == (0, ''), (code, done.stderr)
        assert expected_pattern(shown).fullmatch(done.stdout), (code, done.stdout)
    assert sandbox.kinds()['tickets'] == 1


@pytest.mark.parametrize('client, interpreter, name',
                         [('python', sys.executable, 'pay.py'), ('npm', 'node', 'pay.mjs')])
def test_the_readme_example(start_gate, sandbox, tmp_path, client, interpreter, name):
    # Shows that a client's README example works as printed against the configuration of `make run`, and pays once.
    practice = (ROOT / 'tools' / 'run.yaml').read_text()
    gate = start_gate(None, practice.replace('http://127.0.0.1:9000', sandbox.url))
    (tmp_path / 'node_modules').mkdir()
    (tmp_path / 'node_modules' / 'counterfoil').symlink_to(ROOT / 'bindings' / 'npm')
    (_, code), (_, shown) = blocks((ROOT / 'bindings' / client / 'README.md').read_text(), 'try')
    (tmp_path / name).write_text(code.replace('127.0.0.1:8080', f'127.0.0.1:{gate.port}'))
    for expected in shown, shown.replace('created', 'replayed'):
        done = subprocess.run([interpreter, tmp_path / name], capture_output=True, text=True, timeout=60, env={
            **os.environ, 'PYTHONPATH': str(ROOT / 'bindings' / 'python'),
            'COUNTERFOIL_JOURNAL': str(tmp_path / 'state' / 'journal.db')})
        assert expected_pattern(expected).fullmatch(done.stdout), done.stdout + done.stderr
    assert sandbox.kinds()['payments'] == 1
