"""Checks which files tools/lint selects, using a copy of it in a scratch tree."""
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

LINT = pathlib.Path(__file__).resolve().parents[2] / 'tools' / 'lint'


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write('tools/lint-exempt.txt', 'src/old.c\ntools/lint\n')
        self.write('src/old.c')
        shutil.copy(LINT, self.root / 'tools')

    def write(self, name, text=''):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def lint(self, *arguments):
        return subprocess.run([self.root / 'tools' / 'lint', *arguments], cwd=self.root, text=True,
                              capture_output=True, env={'PATH': str(self.root / 'bin')}, timeout=60)

    def test_selects_new_sources_and_tests(self):
        new = ['.ci/job', 'console/new.js', 'src/new.h', 'src/other/old.c', 'tests/test_new.py']
        for name in [*new, 'build-gcc/commit.h', 'tests/node_modules/a/index.js', 'README.md']:
            self.write(name, '#!/usr/bin/env bash\n')
        self.assertEqual(self.lint('--list').stdout.split(), new)

    def test_a_named_file_is_not_exempt(self):
        self.assertEqual(self.lint('--list', 'src/old.c').stdout, 'src/old.c\n')

    def test_a_missing_file_is_a_usage_error(self):
        self.assertEqual(self.lint('src/missing.c').returncode, 2)

    def test_a_missing_linter_fails(self):
        self.write('new.sh')
        done = self.lint()
        self.assertEqual(done.returncode, 1)
        self.assertIn('shellcheck is not installed', done.stdout)

    def test_findings_fail_and_mypy_skips_tests(self):
        for name in ('flake8', 'mypy'):
            self.write(f'bin/{name}', f'#!/bin/sh\necho "{name}: $*"\nexit 1\n').chmod(0o755)
        self.write('new.py')
        self.write('tests/test_new.py')
        done = self.lint('new.py', 'tests/test_new.py')
        self.assertEqual(done.returncode, 1)
        self.assertIn('flake8: new.py tests/test_new.py\n', done.stdout)
        self.assertIn('mypy: new.py\n', done.stdout)
        self.assertNotIn('mypy: tests', done.stdout)

    def git(self, *arguments):
        subprocess.run(['git', '-c', 'user.name=a', '-c', 'user.email=a@example.test', *arguments], cwd=self.root,
                       check=True, capture_output=True, env={'PATH': os.defpath})

    def clang_tidy(self, *arguments):
        """For each file that clang-tidy is given: whether at full depth, and its header filter."""
        self.write('build/compile_commands.json', '[{"file": "../src/old.c"}]')
        self.write('bin/clang-tidy-22', '#!/bin/sh\necho "$*"\nexit 1\n').chmod(0o755)
        if not (self.root / 'bin/git').exists():
            (self.root / 'bin/git').symlink_to(shutil.which('git'))
        lines = [line.split() for line in self.lint(*arguments).stdout.splitlines() if line.startswith('--quiet')]
        return {name: ('shallow' not in ' '.join(words), words[3].partition('=')[2])
                for words in lines for name in words if name.startswith('src/')}

    def commit_sixty_files(self):
        self.git('init')
        for number in range(60):
            self.write(f'src/file{number:02}.c', f'int variable_of_the_file_with_number_{number};\n')
        self.git('add', 'src')
        self.git('commit', '-m', 'first')

    def test_the_analyzer_runs_at_full_depth_on_recent_changes(self):
        self.commit_sixty_files()
        self.write('src/file57.c', 'committed')
        self.write('src/old.c', 'exempt')
        self.git('commit', '-am', 'second')
        self.write('src/file58.c', 'modified')
        self.write('src/untracked.c')
        runs = self.clang_tidy()
        deep = {name for name, (is_deep, _) in runs.items() if is_deep}
        self.assertEqual((len(runs), len(deep)), (61, 10))
        self.assertLess({'src/file57.c', 'src/file58.c', 'src/untracked.c'}, deep)
        self.assertNotIn('src/file59.c', deep)
        self.assertEqual(self.clang_tidy('src/file59.c'), {'src/file59.c': (True, '^$')})

    def test_moves_and_includes_are_no_recent_changes(self):
        self.commit_sixty_files()
        self.git('mv', 'src/file57.c', 'src/moved.c')
        for name, line in ('src/file58.c', '#include "a.h"\n\n'), ('src/file59.c', '#define LIMIT 1\n'):
            self.write(name, line + (self.root / name).read_text())
        self.git('commit', '-am', 'second')
        runs = self.clang_tidy()
        self.assertEqual([runs[f'src/{name}.c'][0] for name in ('moved', 'file58', 'file59')], [False, False, True])

    def test_files_that_changed_long_ago_are_checked_without_the_analyzer(self):
        self.commit_sixty_files()
        for number in range(60):
            self.write(f'src/new{number}.c')
        self.assertEqual(len(self.clang_tidy()), 120)
        skipped = {name for line in self.lint().stdout.splitlines() if '-clang-analyzer-*' in line
                   for name in line.split() if name.startswith('src/')}
        self.assertEqual(skipped, {f'src/file{number:02}.c' for number in range(60)})

    def test_deep_analyzes_everything_and_adds_the_exempt_sources(self):
        self.commit_sixty_files()
        runs = self.clang_tidy('--deep')
        self.assertEqual([is_deep for is_deep, _ in runs.values()], [True] * 61)
        self.assertIn('src/old.c', runs)

    def test_without_a_history_the_newest_files_are_recent(self):
        for number in range(60):
            os.utime(self.write(f'src/file{number:02}.c'), (number, number))
        runs = self.clang_tidy()
        self.assertEqual([runs[f'src/file{number:02}.c'][0] for number in range(60)], [False] * 50 + [True] * 10)

    def test_every_new_header_is_checked(self):
        for name in 'own', 'old', 'changed':
            self.write(f'src/{name}.h')
            self.write(f'src/{name}.c', f'#include "{name}.h"')
        self.write('src/unrelated.h')
        self.write('src/unrelated.c')
        self.git('init')
        self.git('add', 'src')
        self.git('commit', '-m', 'headers')
        self.commit_sixty_files()
        self.write('src/changed.h', 'modified')
        runs = self.clang_tidy()
        self.assertEqual(runs['src/own.c'], (False, r'src/own\.h$'))
        self.assertEqual({name: run[0] for name, run in runs.items() if name.endswith('.h')},
                         {'src/old.h': False, 'src/unrelated.h': False, 'src/changed.h': True})

    def test_the_quick_linters_and_clang_tidy_divide_the_files(self):
        for name in 'new.c', 'new.h', 'new.js', 'new.py', 'new.sh':
            self.write(name)
        self.assertEqual(self.lint('--list', '--only', 'c').stdout.split(), ['new.c', 'new.h'])
        self.assertEqual(self.lint('--list', '--only', 'quick').stdout.split(), ['new.js', 'new.py', 'new.sh'])


if __name__ == '__main__':
    unittest.main()
