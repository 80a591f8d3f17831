"""The reference pages that tools/docs generates."""
import re
import shutil
import subprocess

import pytest

from harness.gate import BINARY, ROOT
from harness.walk import section

DOCS = ROOT / 'docs'


def generate(docs, *options):
    return subprocess.run([ROOT / 'tools' / 'docs', BINARY, docs, *options], capture_output=True, text=True)


def rows(page):
    return set(re.findall(r'^\| `([^`]+)` \|', (DOCS / 'reference' / page).read_text(), re.M))


def test_reference_pages_are_current():
    # Shows that the committed pages match the program.
    done = generate(DOCS, '--check')
    assert done.returncode == 0, done.stderr


@pytest.mark.slow
def test_stale_pages_are_reported_and_regenerated(tmp_path):
    # Shows that the check finds an edited or missing page without writing, and that generating repairs both.
    docs = shutil.copytree(DOCS, tmp_path / 'docs')
    manual, errors = docs / 'man' / 'counterfoil.1', docs / 'reference' / 'errors.md'
    manual.write_text(manual.read_text().replace('.SS serve', '.SS start'))
    errors.unlink()
    done = generate(docs, '--check')
    assert done.returncode == 1 and not errors.exists()
    assert f'{manual} is stale' in done.stderr and f'{errors} is stale' in done.stderr
    assert generate(docs).returncode == 0
    assert generate(docs, '--check').returncode == 0


def test_every_metric_and_problem_type_has_a_row(gate):
    # Shows that the generator drops no metric and no problem type that the gateway counts.
    text = gate.operator('/metrics').body.decode()
    assert rows('metrics.md') == set(re.findall(r'^# TYPE (\S+)', text, re.M))
    assert rows('errors.md') == set(re.findall(r'^counterfoil_problems_total\{\w+="(.*)"', text, re.M))


def test_each_command_shows_its_options():
    # Shows that the common options are described once, and that a command names exactly those of its help text.
    page = (DOCS / 'reference/cli.md').read_text()
    manual = (DOCS / 'man/counterfoil.1').read_text().replace('\\-', '-')
    assert page.count('| `--admin URL` | admin listener URL') == 1
    sections = dict(re.findall(r'^### (.*?)\n(.*?)(?=^###? )', page, re.M | re.S))
    commands = dict(re.findall(r'^\.SS (.*?)\n(.*?)(?=^\.S[SH] )', manual, re.M | re.S))
    common = re.findall(r'^\| `(--\S+?)`? ', section(page, 'Common options'), re.M)
    assert 'op list' in commands and '--json' in common
    groups = {name for name in commands if any(other.startswith(f'{name} ') for other in commands)}
    sections = dict.fromkeys(groups, '') | sections  # a group without options needs no section
    del commands['Endpoints']  # of the sandbox
    for name, text in commands.items():
        shared = re.search(r'^Options: those of `(.*)`', sections[name], re.M)
        listed = ' '.join(re.findall(r'^\| `--\S+|^\[Common options.*', sections[shared[1] if shared else name], re.M))
        listed = listed.replace(': all.', ' ' + ' '.join(common))
        assert sorted(re.findall(r'--[\w-]+', listed)) == sorted(re.findall(r'^\.B (--[\w-]+)', text, re.M)), name


@pytest.mark.parametrize('page', ['docs/reference/configuration.md', 'docs/man/counterfoil.1'])
def test_the_version_2_file_of_a_generated_page_is_valid(page, tmp_path):
    files = re.findall(r'^version: 2\n(?:.*:.*\n)+', (ROOT / page).read_text(), re.M)
    assert files
    for shown in files:
        (tmp_path / 'file.yaml').write_text(shown)
        assert subprocess.check_output([BINARY, 'config', 'check', tmp_path / 'file.yaml']).endswith(b'is valid\n')
