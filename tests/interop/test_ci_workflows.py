"""The workflows in the guide pass actionlint and GitLab's schema, which check-jsonschema bundles."""
import os
import pathlib
import re
import subprocess

import pytest

from harness.run import Shell
from servers import ROOT

GUIDE = ROOT / 'docs/guide/tasks-ci.md'
LINTERS = {'github-actions': ['actionlint'], 'gitlab-ci': ['check-jsonschema', '--builtin-schema', 'vendor.gitlab-ci']}


@pytest.mark.parametrize('system', LINTERS)
def test_workflow_is_valid(tmp_path: pathlib.Path, system: str) -> None:
    [workflow] = re.findall(f'```yaml {system}\n(.*?)```', GUIDE.read_text(), re.S)
    program, *options = LINTERS[system]
    (tmp_path / 'workflow.yml').write_text(workflow)
    subprocess.run([ROOT / 'build-interop/linters/bin' / program, *options, 'workflow.yml'], cwd=tmp_path, check=True)


def test_github_step_starts_the_bot_with_a_forks_empty_secret(tmp_path: pathlib.Path) -> None:
    step, shell = GUIDE.read_text().rpartition('run: |')[2].partition('```')[0], Shell(tmp_path)
    (tmp_path / 'bot.sh').symlink_to('/bin/true')
    variables = {**shell.variables, 'PATH': f'{os.path.dirname(shell.binary)}:{os.defpath}',
                 'COUNTERFOIL_TASK_SECRET': '', 'EXACT': '1'}
    try:
        ran = subprocess.run(['bash', '-ec', step.replace('--profile github', '--profile github=127.0.0.1:9')],
                             cwd=tmp_path, env=variables, capture_output=True, text=True, timeout=60)
    finally:
        shell.stop()
    assert ran.returncode == 0 and '::warning::' in ran.stdout, ran.stderr
