"""The walk-throughs of docs/guide and the examples behind them: what they show is what happens."""
import re

import pytest

from harness.gate import BINARY, ROOT, command
from harness.walk import blocks, section, walk

pytestmark = pytest.mark.slow

GUIDES = {'tickets': 7, 'payments': 17, 'deployments': 15, 'audit': 3, 'callers': 1, 'credentials': 1,
          'approvals': 3}
TUTORIALS, PRODUCTION = ('tickets', 'payments', 'deployments'), 'Settings for production'


def page(name):
    if name in TUTORIALS:
        return ROOT / 'examples' / f'{name}.md'
    return ROOT / 'docs' / 'guide' / ('callers.md' if name == 'credentials' else f'{name}.md')


def guide(name):
    """The part of a page that uses the example `name`."""
    text = page(name).read_text()
    if name in ('callers', 'credentials'):
        credentials = section(text, 'Storing a credential in the gateway')
        return credentials if name == 'credentials' else text.replace(credentials, '')
    return section(text, 'Example') if name == 'approvals' else text.partition(f'\n## {PRODUCTION}\n')[0]


@pytest.mark.parametrize('name', GUIDES)
def test_the_example_is_a_good_one(name):
    # Shows that the example passes `config check`.
    done = command('config', 'check', ROOT / 'examples' / f'{name}.yaml')
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize('name', GUIDES)
def test_the_walk_through(start_gate, sandbox, tmp_path, name):
    # Shows that every command of the guide works with the example, and prints what the guide says.
    folder = tmp_path / 'at-work'
    folder.mkdir()
    (folder / 'counterfoil').symlink_to(BINARY)
    example = (ROOT / 'examples' / f'{page(name).stem}.yaml').read_text()
    assert '127.0.0.1:9000' in example
    if name == 'credentials':
        example = example.replace(':9000}', ':9000, credential: service_key, accounts: [acme]}')
    gate = start_gate(None, example.replace('127.0.0.1:9000', f'127.0.0.1:{sandbox.port}'),
                      data=folder / 'counterfoil-data')

    def localised(text):
        return text.replace('127.0.0.1:8080', f'127.0.0.1:{gate.port}') \
            .replace('Prefer: wait=10', 'Prefer: wait=25') \
            .replace('127.0.0.1:8081', f'127.0.0.1:{gate.admin_port}') \
            .replace('127.0.0.1:9000', f'127.0.0.1:{sandbox.port}')
    assert walk(guide(name), localised, folder) >= GUIDES[name]


@pytest.mark.parametrize('name', TUTORIALS)
def test_settings_for_production(start_gate, sandbox, tmp_path, name):
    # Shows that the commands at the end of a tutorial work with the file that it shows there.
    text = section(page(name).read_text(), PRODUCTION).replace('127.0.0.1:9000', f'127.0.0.1:{sandbox.port}')
    [(_, settings)] = blocks(text, 'config')
    (tmp_path / 'counterfoil').symlink_to(BINARY)
    gate = start_gate(None, settings, data=tmp_path / 'counterfoil-data')
    assert walk(text, lambda line: line.replace('127.0.0.1:8080', f'127.0.0.1:{gate.port}'), tmp_path) == 1
    assert sandbox.effects()['total'] == 1


@pytest.mark.parametrize('name', GUIDES)
def test_what_a_guide_leads_to(name):
    # Shows that a guide links to its example, and that every block that
    # shows an output is one that is tried.
    targets = re.findall(r'\]\(([^)#:]+)\)', guide(name))
    assert ROOT / 'examples' / f'{name}.yaml' in [(page(name).parent / target).resolve() for target in targets]
    assert guide(name).count('```text') == len([b for b in blocks(guide(name), 'try') if b[0] == 'text'])
