"""The commands of the example's README, and the code of docs/guide/agents.md."""
import json
import re
import shutil

import yaml

from harness.gate import ROOT
from harness.walk import blocks, expected_pattern, section
from support_agent.agents import GUIDE, README, example_settings, quick_settings, settings_of
from workers.programs import output

STEPS = [text for _, text in blocks(README.read_text(), 'try')]
# For each choice of step: a mail, the same mail again, and one in other words.
CALLS = '''
for (const [index, body] of ['Refunded', 'Refunded', 'Paid back'].entries()) {
  const done = await write(process.argv[2], 'send_email', 'http://127.0.0.1:9203/v1/emails', {body}, `call_${index}`);
  console.log({created: 'Sent', replayed: 'Replayed', conflict: 'Refused'}[done.outcome] ?? done);
}
'''


def written_settings(shell):
    return settings_of((shell.home / 'counterfoil.yaml').read_text())


def test_commands_lead_to_the_examples_file(shell, apis):
    # Shows that each command prints what the README says, and that init writes the example's file.
    file = shell.home / 'counterfoil.yaml'
    file.write_text('')
    for command, shown in zip(STEPS[0::2], STEPS[1::2], strict=True):
        printed = output(shell, 'bash', '-ec', f'exec 2>&1\n{command}')
        assert expected_pattern(shown).fullmatch(printed), f'{command}\nprints\n{printed}'
        if 'counterfoil init' in command:
            assert written_settings(shell) == example_settings()
            file.write_text(json.dumps({'data': yaml.safe_load(file.read_text())['data'], **quick_settings()}))


def test_init_writes_the_same_file_on_the_other_sdk(shell, apis):
    # Shows that the file does not depend on the SDK.
    [command] = [step for step in STEPS if 'counterfoil init' in step]
    output(shell, 'bash', '-ec', command.replace('vercel', 'openai'))
    assert written_settings(shell) == example_settings()


def test_each_choice_of_step(shell, apis):
    # Shows that the wrapper gives the results in the guide's table, and that a second journal sends nothing again.
    text = section(GUIDE.read_text(), 'Tasks and steps')
    wrapper = re.search(r'```js\n(.*?)```', text, re.S)[1].replace('input) {', 'input, callId) {')
    rows = re.findall(r'^\| The tool.*? \| \W*(\w+).*? \| \W*(\w+).*\|$', text, re.M)
    shutil.copytree(ROOT / 'bindings/npm', shell.home / 'node_modules/counterfoil')
    settings = example_settings()
    del settings['actions']['emails']['unique']['for']
    options = shell.configure(**settings)

    def run(task):
        return output(shell, *shell.argv(options, ['node', 'steps.mjs', task])).split()

    for number, (step, row) in enumerate(zip(['callId', 'name', r'\1'], rows, strict=True)):
        apis['emails'].records.clear()
        (shell.home / 'steps.mjs').write_text(re.sub('const step = (.*);', f'const step = {step};', wrapper) + CALLS)
        assert run(f'case-{number}') == ['Sent', *row]
        assert len(apis['emails'].records) == 1 + row.count('Sent')
    shell.variables['COUNTERFOIL_JOURNAL'] = str(shell.home / 'second-journal')
    assert run('case-2') == ['Replayed'] * 3 and len(apis['emails'].records) == 2
