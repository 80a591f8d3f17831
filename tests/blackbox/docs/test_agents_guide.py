"""The model prompt of docs/guide/clients.md, and the CI jobs of docs/guide/drill.md."""
import re

import pytest
import yaml

from harness.gate import ROOT


def test_the_prompt_treats_expired_as_possibly_executed():
    # Shows that the model prompt gives `expired` the same instruction as `unknown`, and no other.
    prompt = re.search(r'```text\n(.*?)```', (ROOT / 'docs' / 'guide' / 'clients.md').read_text(), re.S)[1]
    [instruction] = [item for item in prompt.split('\n- ') if 'expired' in item]
    assert instruction.startswith('unknown, expired: the write may already have happened')


@pytest.mark.parametrize('name', ['github-actions.yml', 'gitlab-ci.yml'])
def test_the_jobs(name):
    # Shows that the ready jobs are valid YAML, and that every report they ask for is one that the drill has.
    text = (ROOT / 'examples' / 'ci' / name).read_text()
    job = yaml.safe_load(text)
    job = job.get('jobs', job)['drill']
    commands = job.get('script') or [step['run'] for step in job['steps'] if 'run' in step]
    [drill] = [command for command in commands if command.startswith('counterfoil drill ')]
    assert set(re.findall(r'--report (\w+)', drill)) <= {'table', 'tap', 'junit', 'json', 'html'}
    assert f'examples/ci/{name}' in (ROOT / 'docs' / 'guide' / 'drill.md').read_text()
