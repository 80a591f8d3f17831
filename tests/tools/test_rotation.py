"""Shows that samples can be repeated, keep their size, and give every test its turn."""
import collections
import contextlib
import io
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
HASHES = [f'{number:012x}' for number in range(20)]
TESTS = '''
import pytest
def test_single(): pass
@pytest.mark.parametrize('number', range(4))
def test_sweep(number): pass
@pytest.mark.every_case
@pytest.mark.parametrize('number', range(4))
def test_marked(number): pass
'''
VERSIONS = '''
import pytest
@pytest.mark.parametrize('version', [pytest.param(1, marks=pytest.mark.second_kind_of_key), 2])
def test_both(version): pass
'''


def run(*command, lines=(), cwd=ROOT):
    return subprocess.run(command, input='\n'.join(lines), cwd=cwd, env={'PATH': os.defpath}, text=True,
                          capture_output=True, timeout=60)


class Hash(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / 'tools').mkdir()
        self.tool = shutil.copy(ROOT / 'tools/rotation', self.root / 'tools')

    def hash_with(self, name):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).touch()
        return run(self.tool).stdout.strip()

    def test_without_git_only_sources_change_it(self):
        first = self.hash_with('src/a.c')
        self.assertRegex(first, '^[0-9a-f]{12}$')
        for name in 'build/a.o', 'ci.log', 'tests/__pycache__/a.pyc', 'tools/node_modules/a.js':
            self.assertEqual(self.hash_with(name), first)
        self.assertNotEqual(self.hash_with('src/b.c'), first)

    def test_with_git_it_names_the_committed_tree(self):
        for words in 'init', 'add .', '-c user.name=a -c user.email=a@example.test commit -m first':
            run('git', *words.split(), cwd=self.root).check_returncode()
        tree = run('git', 'rev-parse', 'HEAD^{tree}', cwd=self.root).stdout.strip()
        self.assertEqual(self.hash_with('src/a.c'), tree[:12])
        self.assertEqual(run(self.tool, tree.upper()).stdout.strip(), tree[:12])

    def test_only_ci_follows_the_tree(self):
        shutil.copy(ROOT / 'Makefile', self.root)
        shutil.copytree(ROOT / '.ci', self.root / '.ci')
        plans = set()
        for name in 'src/a.c', 'docs/a.md':
            tree = self.hash_with(name)
            self.assertIn(tree, run('.ci/run', cwd=self.root).stdout)  # it ends at the missing tools/setup
            plans.add(run('make', '--dry-run', 'test-unit', 'test-blackbox', 'test-browser', cwd=self.root).stdout)
        [plan] = plans
        self.assertEqual(set(re.findall(r'(?i)rotation=\w*', plan)), {'ROTATION=0', 'rotation=0'})

    def test_bad_input_is_explained(self):
        for command, message in [('.ci/run main', "'main' is not a hash"), ('.ci/run --fast', 'usage:'),
                                 ('.ci/run ab cd', 'usage:'), ('make help ROTATION=main', "'main' is not a hash"),
                                 ('make help SAMPLE=yes', '0 or 1'), ('tools/rotation ab 0', 'not a positive number')]:
            done = run(*command.split())
            self.assertEqual(done.returncode, 2)
            self.assertIn(message, done.stderr)


class Help(unittest.TestCase):
    def test_every_described_target_is_listed_once_with_run_and_test_first(self):
        listed = re.findall(r'^  make (\S+)', run('make', 'help').stdout, re.M)
        self.assertEqual(listed[:2], ['run', 'test'])
        self.assertCountEqual(listed, re.findall(r'^([\w-]+):.*## \w', (ROOT / 'Makefile').read_text(), re.M))


class Lines(unittest.TestCase):
    def test_samples_divide_the_list(self):
        samples = {run('tools/rotation', rotation, '3', lines='abcdefg').stdout for rotation in HASHES}
        self.assertEqual(samples, {'a\nd\ng\n', 'b\ne\n', 'c\nf\n'})

    def test_make_passes_the_hash_and_samples_only_when_asked(self):
        def files(*variables):
            commands = run('make', '--dry-run', 'check-asan-blackbox', *variables).stdout
            return set(re.findall(r'tests/blackbox/\S+\.py', commands))

        first, again, other = (files('SAMPLE=1', f'ROTATION={rotation}') for rotation in 'aab')
        self.assertTrue(first)
        self.assertEqual(first, again)
        self.assertLess(first | other, files())
        self.assertEqual({ROOT / name for name in files()}, set(ROOT.glob('tests/blackbox/**/test_*.py')))


class Pytest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (cls.root / 'pytest.ini').write_text('[pytest]\nmarkers = every_case\n second_kind_of_key')
        (cls.root / 'test_all.py').write_text(TESTS)
        sys.path.insert(0, str(ROOT))
        os.environ['PYTEST_DISABLE_PLUGIN_AUTOLOAD'] = '1'

    def sample(self, option, rotation):
        with contextlib.redirect_stdout(io.StringIO()) as output:
            pytest.main(['-q', '--collect-only', '--assert=plain', '-p', 'tests.plugins.sample', option,
                         f'--rotation={rotation}', str(self.root)])
        return re.findall(r'::test_(.*)', output.getvalue())

    def test_one_in_reaches_every_test_with_samples_of_one_size(self):
        samples = [self.sample('--one-in=3', rotation) for rotation in HASHES]
        self.assertEqual({len(sample) for sample in samples}, {3})
        self.assertEqual(len(set().union(*samples)), 9)
        self.assertEqual(self.sample('--one-in=3', HASHES[0]), samples[0])

    def test_cases_keeps_every_function_and_reaches_every_case(self):
        samples = [self.sample('--cases=1', rotation) for rotation in HASHES]
        for sample in samples:
            self.assertEqual(collections.Counter(name.partition('[')[0] for name in sample),
                             {'single': 1, 'sweep': 1, 'marked': 4})
        self.assertEqual(len(set().union(*samples)), 9)

    def test_a_new_test_leaves_the_other_cases_in_the_sample(self):
        before = self.sample('--cases=1', '0')
        added = self.root / 'test_added.py'
        added.write_text('def test_new(): pass')
        self.addCleanup(added.unlink)
        self.assertEqual(self.sample('--cases=1', '0'), ['new', *before])

    def test_every_sample_has_the_first_kind_of_key_and_every_fourth_the_second(self):
        def both(option, rotation):
            return [name for name in self.sample(option, rotation) if 'both' in name]

        added = self.root / 'test_versions.py'
        added.write_text(VERSIONS)
        self.addCleanup(added.unlink)
        self.assertEqual(sorted(both('--cases=1', rotation) for rotation in 'abcd'),
                         [['both[1]', 'both[2]']] + [['both[2]']] * 3)
        self.assertEqual(both('--cases=1', '0'), ['both[2]'])
        self.assertEqual(both('--one-in=1', '0'), ['both[1]', 'both[2]'])
        self.assertEqual(len(set().union(*(self.sample('--one-in=2', rotation) for rotation in HASHES))), 11)

    def test_a_sample_is_never_empty(self):
        self.assertEqual(len(self.sample('--one-in=1000', HASHES[0])), 1)


if __name__ == '__main__':
    unittest.main()
