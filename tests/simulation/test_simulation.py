"""Runs the kept cases and a sample of seeds, and checks that a seed determines its history.

    test_simulation.py SIMULATOR SCHEDULES_PER_CASE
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
VERSION_2_CASES = ('contract-',)
IS_FIXED_SAMPLE = os.environ.get('COUNTERFOIL_ROTATION') == '0'
ONE_SEED_IN = 10 if IS_FIXED_SAMPLE else 1


def simulate(*arguments):
    return subprocess.run([SIMULATOR, *map(str, arguments)], text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def digest(*arguments):
    return int(simulate('--keep-going', *arguments).stdout.split('digest: ')[1], 16)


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
            is_thinned = IS_FIXED_SAMPLE and not case.name.startswith(VERSION_2_CASES)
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

    def test_business_rules_hold_without_exceptions(self):
        summary = self.assert_passes('--business', '--count', 300 // ONE_SEED_IN)
        self.assertNotIn('limit ', summary)
        for part in ('response: reused', 'budget-exceeded', 'lock-held', 'version-mismatch', 'with two approvals',
                     'approval-expired', 'key-reused', 'key-expired', 'after the gateway has left', 'undoes a write',
                     'its token', 'a job is done', 'used again after its end'):
            self.assert_reached_by_version_1(part, summary)

    def test_contract_holds_without_exceptions(self):
        summary = self.assert_passes('--contract', '--count', 400)
        self.assertNotIn('limit ', summary)
        for part in ('request-differs', 'other-caller', 'key-reused', 'outcome-unknown', 'approval-denied',
                     'probe: found', 'on may_differ', 'on same_user', 'is freed and', 'expires and',
                     'from version 1', 'file: is refused', 'fault: crash', 'kind mcp', 'kind remote',
                     'file: is accepted', 'pause: refuses', 'delivered twice', 'resolve by a probe',
                     'access: is denied', 'access: is restored', 'budget-exceeded', 'lock-held', 'command: release',
                     'job: has failed', 'cannot be polled', 'another amount', 'a freed write', 'gets the failure',
                     'operation-cancelled', 'is acknowledged', 'is inconclusive', 'nothing is held',
                     'a repeat is sent', 'was not given', 'times out silently', 'possible-repeat',
                     'returns another item', 'a rewritten item', 'cap-exceeded', 'cap-amount', 'in a new period',
                     'cap: is listed', 'a retry gets 410', 'fails after a success', 'with ok: false'):
            self.assertIn(part, summary)

    def test_unknown_writes_are_finished_or_repeated_as_declared(self):
        summary = self.assert_passes('--finish', '--count', 200)
        for part in ('finish: resends again', 'is promised to a retry', 'stops a resend',
                     'command: dismiss', 'file: is changed', 'a tool finds nothing', 'gets the failure',
                     'hold: a retry is held', 'is sent with its idempotency key', 'error needs no operator'):
            self.assertIn(part, summary)

    def test_retry_with_a_new_key_finishes_a_probed_write(self):
        for case in 'new-key-resumes-probed-write', 'new-key-after-absent-probe':
            history = self.assert_passes('--script', CASES / f'{case}.txt')
            self.assertEqual(history.count('EXECUTES'), 1, history)
            self.assertIn('gets 201 replayed for #3, the effect of #2', history)

    def test_job_needs_its_task_and_exact(self):
        for options, violated in [('', 5), ('task skips_existing', 7)]:
            with tempfile.NamedTemporaryFile('w') as script:
                print(f'client run job {options}', 'step comments', 'step comments item=1', 'attempt crash=1',
                      sep='\n', file=script, flush=True)
                self.assertIn(f'violates property {violated}.', simulate('--script', script.name, '--count', 20).stdout)

    def test_seed_prints_the_same_history_twice(self):
        self.assertEqual(self.assert_passes('--seed', 7), self.assert_passes('--seed', 7))

    def test_history_does_not_depend_on_its_batch(self):
        alone = [digest('--seed', seed) for seed in range(1, 13)]
        self.assertEqual(len(set(alone)), len(alone))
        self.assertEqual(digest('--count', len(alone)), sum(alone) % 2**64)
        self.assertEqual(digest('--count', 60), digest('--count', 60, '--jobs', 3))

    def test_the_former_name_of_business_still_works(self):
        self.assertEqual(digest('--declared', '--count', 3), digest('--business', '--count', 3))

    def test_business_history_does_not_depend_on_its_batch(self):
        for kind in '--business', '--contract':
            self.assertEqual(digest(kind, '--count', 40), digest(kind, '--count', 40, '--jobs', 3))

    def test_printed_script_gives_the_same_history(self):
        with tempfile.NamedTemporaryFile('w') as script:
            print(simulate('--seed', 7).stdout.split('\n\n')[0], file=script, flush=True)
            self.assertEqual(digest('--seed', 7, '--script', script.name), digest('--seed', 7))

    def test_bad_arguments_are_explained(self):
        for arguments, message in [(['--seed', 'x'], 'needs a number'),
                                   (['--seconds', '0'], 'needs a number'),
                                   (['--count'], 'needs a value'),
                                   (['--clients', 'ftp'], 'no kind of client'),
                                   (['--forbid', 'x'], 'is no exception'),
                                   (['--fast'], 'unknown option'),
                                   (['--script', __file__], 'is not valid here')]:
            result = simulate(*arguments)
            self.assertEqual(result.returncode, 2)
            self.assertIn(message, result.stdout)


if __name__ == '__main__':
    unittest.main()
