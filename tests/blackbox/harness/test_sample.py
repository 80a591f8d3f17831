"""The sample of cases that CI runs."""
import pathlib
import subprocess
import sys

TESTS = '''
import pytest
def test_single(): pass
@pytest.mark.parametrize('number', range(20))
def test_sweep(number): pass
@pytest.mark.every_case
@pytest.mark.parametrize('number', range(5))
def test_marked(number): pass
'''


def test_rotation_changes_only_the_cases_of_a_sweep(tmp_path):
    # Shows that every function stays in the sample, and that a rotation can be repeated.
    (tmp_path / 'test_all.py').write_text(TESTS)

    def sample(rotation):
        output = subprocess.check_output(
            [sys.executable, '-m', 'pytest', '-q', '--collect-only', '-p', 'tests.plugins.sample', '--cases=3',
             f'--rotation={rotation}', f'--rootdir={tmp_path}', tmp_path],
            cwd=pathlib.Path(__file__).parents[3], text=True)
        return [line.partition('::test_')[2] for line in output.splitlines() if '::test_' in line]

    first = sample('a')
    assert [name.partition('[')[0] for name in first] == ['single'] + ['sweep'] * 3 + ['marked'] * 5
    assert first == sample('a') != sample('b')
