"""The commands of the example's README."""
import json
import re

import yaml

from harness.walk import blocks, expected_pattern
from support_agent.agents import README, example_settings, quick_settings, settings_of
from workers.programs import output

STEPS = [text for _, text in blocks(README.read_text(), 'try')]


def written_settings(shell):
    return settings_of((shell.home / 'counterfoil.yaml').read_text())


def test_commands_lead_to_the_examples_file(shell, apis):
    # Shows that each command prints what the README says, and that init writes the example's file.
    file = shell.home / 'counterfoil.yaml'
    file.write_text('')
    for command, shown in zip(STEPS[0::2], STEPS[1::2], strict=True):
        printed = output(shell, 'bash', '-ec', f'exec 2>&1\n{command}')
        # The gateway's notices arrive at any time between the agent's lines.
        printed = re.sub(r'(?m)^counterfoil: during run_.*\n', '', printed)
        assert expected_pattern(shown).fullmatch(printed), f'{command}\nprints\n{printed}'
        if 'counterfoil init' in command:
            assert written_settings(shell) == example_settings()
            file.write_text(json.dumps({'data': yaml.safe_load(file.read_text())['data'], **quick_settings()}))


def test_init_writes_the_same_file_on_the_other_sdk(shell, apis):
    # Shows that the file does not depend on the SDK.
    [command] = [step for step in STEPS if 'counterfoil init' in step]
    output(shell, 'bash', '-ec', command.replace('vercel', 'openai'))
    assert written_settings(shell) == example_settings()
