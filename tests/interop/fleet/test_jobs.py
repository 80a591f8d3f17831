"""Jobs are killed before, during and after their writes, and restarted in another namespace.

COUNTERFOIL_FLEET_JOBS sets the number of jobs, and COUNTERFOIL_FLEET_SEED selects the kills. With -rP, pytest prints
the counts.
"""
import collections
import concurrent.futures
import itertools
import os
import queue
import random
import re
import signal
import threading
import time

import pytest

from fleet.deployment import HERE, finish, kill

JOBS = int(os.environ.get('COUNTERFOIL_FLEET_JOBS', '200'))
SEED = os.environ.get('COUNTERFOIL_FLEET_SEED', '1')
KINDS = list(itertools.product(['variables', 'run'], ['curl', 'gh', 'stripe', 'create_issue']))
WRITES = 'first', 'second'
POINTS = *WRITES, 'after', 'before', 'any time'
CONCURRENCY, ATTEMPTS = 4, 12
HOLD_SECONDS = 3  # a stopping gateway waits for a held write


class Job:
    def __init__(self, deployment, name, kind, point, delay):
        self.deployment, self.name, self.point, self.delay = deployment, name, point, delay
        self.form, self.client = kind
        self.key = deployment.key(self.form, name)
        self.process, self.endings, self.has_restarted = None, [], threading.Event()
        self.starting = threading.Lock()

    def reach(self, point):
        """A write that kills the job stays in flight until after its next attempt has started."""
        if point == 'before' and not self.point:
            self.has_restarted.set()
        elif point == 'before' and self.point == 'any time':
            threading.Timer(self.delay, self.reach, ['any time']).start()
        elif point == self.point or (point, self.point) == ('after', 'any time'):
            with self.starting:
                self.point = None
                kill(self.process)
            if point in WRITES and self.has_restarted.wait(HOLD_SECONDS):
                time.sleep(self.delay)

    def run(self, free):
        """Returns the IDs that its last attempt got. No two running attempts share a namespace."""
        namespace = free.get()
        try:
            for _ in range(ATTEMPTS):
                with self.starting:
                    self.process = self.deployment.start(namespace, self.form, self.key, self.name,
                                                         'sh', HERE / 'job.sh', self.client, self.name)
                stdout, stderr = finish(self.process)
                self.endings.append(self.process.returncode)
                if self.process.returncode == 0:
                    return re.findall(r'effect_\d+', stdout)
                if self.process.returncode != -signal.SIGKILL:
                    print(self.name, self.form, self.client, stderr[-300:])
                    time.sleep(0.2 * len(self.endings))
                namespace, left = free.get(), namespace
                free.put(left)
            raise AssertionError(f'{self.name} did not finish: {stdout} {stderr}')
        finally:
            free.put(namespace)


def plan(deployment):
    chance = random.Random(SEED)
    points = list(itertools.islice(itertools.cycle(POINTS), JOBS))
    chance.shuffle(points)
    return [Job(deployment, f'job-{number}', KINDS[number % len(KINDS)], point, chance.random() ** 2)
            for number, point in enumerate(points)]


@pytest.mark.parametrize('store', ['postgresql', 'sqlite', None])
def test_killed_jobs(deployment, store):
    # Shows that every job finishes with its own two effects, and that without a gateway some happen twice.
    jobs, free, effects = {job.name: job for job in plan(deployment)}, queue.Queue(), deployment.services.effects
    deployment.services.reach = lambda title: jobs[title.partition('/')[0]].reach(title.partition('/')[2])
    for namespace in deployment.namespaces:
        free.put(namespace)
    with concurrent.futures.ThreadPoolExecutor(CONCURRENCY) as pool:
        results = [pool.submit(job.run, free) for job in jobs.values()]
        for third, proxy in enumerate(deployment.proxies, 1):
            results[third * JOBS // 3 - 1].result()
            proxy.gate.terminate()
            assert proxy.gate.wait_exit(60) == 0
            proxy.gate.restart()
    endings = collections.Counter(ending for job in jobs.values() for ending in job.endings)
    print(f'{endings[0]} jobs finished in {endings.total()} attempts, {endings[-signal.SIGKILL]} killed: '
          f'{len(effects)} effects for {2 * JOBS} intended')
    intended = [f'{name}/{write}' for name in jobs for write in WRITES]
    assert [effects[id] for result in results for id in result.result()] == intended
    assert endings[-signal.SIGKILL] >= 0.75 * JOBS
    if store:
        assert sorted(effects.values()) == sorted(intended)
        assert all(any('"event":"request"' in line for line in proxy.gate.log) for proxy in deployment.proxies)
    else:
        assert len(effects) > len(intended)
