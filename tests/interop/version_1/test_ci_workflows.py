"""The workflows in the guide pass actionlint and GitLab's schema, which check-jsonschema bundles."""
import os
import pathlib
import re
import subprocess

import pytest

from harness.run import Shell
from servers import ROOT
from test_ci_examples import LINTERS

GUIDE = ROOT / 'docs/version-1/tasks.md'


@pytest.mark.parametrize('system', LINTERS)
def test_workflow_is_valid(tmp_path: pathlib.Path, system: str) -> None:
    [workflow] = re.findall(f'```yaml {system}\n(.*?)```', GUIDE.read_text(), re.S)
    program, *options = LINTERS[system]
    (tmp_path / 'workflow.yml').write_text(workflow)
    subprocess.run([ROOT / 'build-interop/linters/bin' / program, *options, 'workflow.yml'], cwd=tmp_path, check=True)


def run_step(directory, *starts):
    """Runs the guide's GitHub step with each set of variables."""
    step, shell = GUIDE.read_text().rpartition('run: |')[2].partition('```')[0], Shell(directory)
    (directory / 'bot.sh').symlink_to('/bin/true')
    variables = {**shell.variables, 'PATH': f'{os.path.dirname(shell.binary)}:{os.defpath}'}
    try:
        return [subprocess.run(['bash', '-ec', step.replace('--profile github', '--profile github=127.0.0.1:9')],
                               cwd=directory, env={**variables, **start}, capture_output=True, text=True, timeout=60)
                for start in starts]
    finally:
        shell.stop()


def test_github_step_starts_the_bot_with_a_forks_empty_secret(tmp_path: pathlib.Path) -> None:
    [ran] = run_step(tmp_path, {'COUNTERFOIL_TASK_SECRET': '', 'EXACT': '1'})
    assert ran.returncode == 0 and '::warning::' in ran.stdout, ran.stderr


def test_only_a_rerun_has_the_same_task_id(tmp_path):
    runs = run_step(tmp_path, {}, {'GITHUB_RUN_ATTEMPT': '2'}, {'GITHUB_ACTION': 'b'}, {'INPUTS': '{"area": "b"}'})
    first, rerun, *others = (re.search(r'Task (\S+) is', ran.stderr)[1] for ran in runs)
    assert first == rerun and len({first, *others}) == 3
