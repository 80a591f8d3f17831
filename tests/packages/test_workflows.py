"""The GitHub workflows. They are only checked, never run."""
import subprocess

import pytest
import yaml

from commands import run
from harness.gate import ROOT
from test_release_packages import VERSION

WORKFLOWS = ROOT / '.github/workflows'


def test_actionlint_accepts_them():
    run(ROOT / 'tools/conda-env', ROOT / 'build-actionlint', 'actionlint=1.7')
    run(ROOT / 'build-actionlint/bin/actionlint', *WORKFLOWS.glob('*.yml'))


@pytest.mark.parametrize('file', sorted(WORKFLOWS.glob('*.yml')), ids=lambda file: file.name)
def test_a_job_with_tests_can_create_namespaces_and_only_read_the_repository(file):
    workflow = yaml.safe_load(file.read_text())
    [job] = [job for job in workflow['jobs'].values() if 'checkout' in str(job['steps'])]
    [checkout] = [step for step in job['steps'] if 'checkout' in step.get('uses', '')]
    assert '--privileged' in job['container']['options'].split()
    assert 'apparmor_restrict_unprivileged_userns' in str(job['steps'])
    assert job.get('permissions', workflow['permissions']) == {'contents': 'read'}
    assert checkout['with'] == {'persist-credentials': False, 'fetch-depth': 0} and 'secrets.' not in str(job)


def test_only_a_job_without_the_repository_s_code_may_write():
    release = yaml.safe_load((WORKFLOWS / 'release.yml').read_text())
    [writer] = [job for job in release['jobs'].values() if 'write' in job['permissions'].values()]
    assert release['permissions'] == {} and 'checkout' not in str(writer['steps'])
    assert {'run': 'make test-release'} in release['jobs'][writer['needs']]['steps']


def test_the_tag_must_name_the_version():
    assert [subprocess.run([ROOT / 'packaging/release/check-tag', tag], capture_output=True).returncode
            for tag in (f'v{VERSION}', VERSION, f'v{VERSION}-rc1', 'v0.0.1')] == [0, 1, 1, 1]
