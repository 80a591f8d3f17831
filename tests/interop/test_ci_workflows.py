"""The workflows in the guide pass actionlint and GitLab's schema, which check-jsonschema bundles."""
import pathlib
import re
import subprocess

import pytest

from servers import ROOT

LINTERS = {'github-actions': ['actionlint'], 'gitlab-ci': ['check-jsonschema', '--builtin-schema', 'vendor.gitlab-ci']}


@pytest.mark.parametrize('system', LINTERS)
def test_workflow_is_valid(tmp_path: pathlib.Path, system: str) -> None:
    [workflow] = re.findall(f'```yaml {system}\n(.*?)```', (ROOT / 'docs/guide/tasks-ci.md').read_text(), re.S)
    program, *options = LINTERS[system]
    (tmp_path / 'workflow.yml').write_text(workflow)
    subprocess.run([ROOT / 'build-interop/linters/bin' / program, *options, 'workflow.yml'], cwd=tmp_path, check=True)
