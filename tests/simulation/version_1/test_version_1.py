"""Runs version 1's kept cases and a sample of its seeds.

    test_version_1.py SIMULATOR SCHEDULES_PER_CASE
"""
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
import zlib

SIMULATOR = sys.argv.pop(1)
CASES = pathlib.Path(__file__).parent / 'cases'
EXCEPTIONS = CASES.with_name('exceptions')
SCHEDULES_PER_CASE = int(sys.argv.pop(1))
# `make test` runs a quarter of version 1's cases, under one schedule, and a tenth of its seeds.
IS_FIXED_SAMPLE = os.environ.get('COUNTERFOIL_ROTATION') == '0'
ONE_SEED_IN = 10 if IS_FIXED_SAMPLE else 1


def simulate(*arguments):
    return subprocess.run([SIMULATOR, *map(str, arguments)], text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


class Simulation(unittest.TestCase):
    def assert_passes(self, *arguments):
        result = simulate(*arguments)
        self.assertEqual(result.returncode, 0, result.stdout)
        return result.stdout

    def assert_reached_by_version_1(self, part, summary):
        if ONE_SEED_IN == 1:
            self.assertIn(part, summary)

    def test_cases_keep_the_properties(self):
        for case in sorted(CASES.iterdir()):
            is_thinned = IS_FIXED_SAMPLE
            if is_thinned and zlib.crc32(case.name.encode()) % 4:
                continue
            with self.subTest(case.name):
                self.assert_passes('--script', case, '--count', 1 if is_thinned else SCHEDULES_PER_CASE)

    def test_cases_that_resemble_an_exception_do_not_need_it(self):
        for case, exception in [('task-new-token-told-to-wait', 'two-tokens'),
                                ('job-once-user-passes-receipt', 'reported-other-user')]:
            self.assert_passes('--script', CASES / f'{case}.txt', '--count', SCHEDULES_PER_CASE, '--forbid', exception)

    def test_each_exception_has_a_script_that_needs_it(self):
        names = [line.split()[0] for line in self.assert_passes('--exceptions').splitlines()]
        self.assertCountEqual(names, [script.stem for script in EXCEPTIONS.iterdir()])
        for name in names:
            summaries = (self.assert_passes('--script', EXCEPTIONS / f'{name}.txt', '--seed', seed)
                         for seed in range(1, 60))
            self.assertTrue(any(f'limit {name}:' in summary for summary in summaries), name)

    def test_exception_fails_a_search_above_its_cap_or_if_forbidden(self):
        script = ('--script', EXCEPTIONS / 'new-account.txt')
        self.assert_passes(*script, '--capped', '--count', 1)
        for options, message in [(['--capped'], 'exceed the cap'),
                                 (['--forbid', 'new-account'], 'forbidden exception')]:
            result = simulate(*script, '--count', 10, *options)
            self.assertEqual(result.returncode, 1)
            self.assertIn(message, result.stdout)

    def test_seeds_keep_the_properties_and_reach_every_part(self):
        summary = self.assert_passes('--count', 300 // ONE_SEED_IN)
        for part in ('replayed', 'possible-repeat', 'fault: crash', 'probe: found', 'resolves',
                     'allows a repeat', 'confirms a repeat', 'restarts its task', 'its token',
                     'remote: status'):
            self.assert_reached_by_version_1(part, summary)

    def test_restarted_jobs_keep_the_properties(self):
        summary = self.assert_passes('--restarts', '--count', 150 // ONE_SEED_IN)
        for part in ('job: finishes', 'is killed', 'fault: crash', 'probe: found', 'supplies a response',
                     'allows a repeat', 'several users', 'redelivery is refused', 'response: reused', 'empty store'):
            self.assert_reached_by_version_1(part, summary)

    def test_jobs_that_name_their_task_keep_the_properties(self):
        summary = self.assert_passes('--workers', '--count', 150 // ONE_SEED_IN)
        for part in ('job: finishes', 'is killed', 'fault: crash', 'follows another task', 'credential-changed',
                     'response: replayed', 'supplies a response'):
            self.assert_reached_by_version_1(part, summary)

    def test_jobs_behind_a_balancer_keep_the_properties(self):
        summary = self.assert_passes('--fleet', '--count', 150 // ONE_SEED_IN)
        for part in ('job: finishes', 'is killed', 'fault: crash', 'acknowledges a lost response', 'several users',
                     'follows another task', 'response: replayed', 'remote: '):
            self.assert_reached_by_version_1(part, summary)

    def test_named_and_unnamed_writes_keep_the_properties(self):
        summary = self.assert_passes('--named', '--count', 200 // ONE_SEED_IN)
        for part in ('response: reused', 'a new token gets the first result', 'business-key-taken', 'outcome-unknown',
                     'probe: absent', 'unnamed: executes again', 'fault: crash', 'restarts its task', 'kind remote'):
            self.assert_reached_by_version_1(part, summary)

    def test_job_needs_its_task_and_exact(self):
        for options, violated in [('', 5), ('task skips_existing', 7)]:
            with tempfile.NamedTemporaryFile('w') as script:
                print(f'client run job {options}', 'step comments', 'step comments item=1', 'attempt crash=1',
                      sep='\n', file=script, flush=True)
                self.assertIn(f'violates property {violated}.', simulate('--script', script.name, '--count', 20).stdout)


if __name__ == '__main__':
    unittest.main()
