"""The seeded fault test. See tests/README.md."""
import asyncio
import collections
import pprint

import pytest

from database import DEADLINE_SECONDS, Database, wait_for
from faults import Experiment, reports_lost_commits
from harness.gate import command
from harness.metrics import sample
from harness.postgres import sql
from history import check
from workload import until


@pytest.fixture(scope='module')
def database(tmp_path_factory):
    database = Database(tmp_path_factory.mktemp('patroni'))
    try:
        database.start()
        yield database
    finally:
        database.remove()


@pytest.fixture
def experiment(database, tmp_path, pytestconfig):
    print(f'\nseed {pytestconfig.option.seed}, logs in {tmp_path.parent}')
    return Experiment(database, tmp_path, pytestconfig.option.seed)


def report(experiment):
    """Prints the counts and returns the number of violations of each kind."""
    writes, effects = experiment.clients.writes, experiment.upstream.effects
    violations = check(writes, effects)
    (experiment.directory / 'violations').write_text(pprint.pformat(violations, width=160))
    counts = {kind: len(found) for kind, found in violations.items()}
    results = collections.Counter('completed' if write.replies[-1].status == 201 else write.replies[-1].body.decode()
                                  for write in writes)
    experiment.note(f'{sum(len(write.replies) for write in writes)} requests, {len(effects)} effects')
    print(f'faults: {dict(experiment.counts)}\nresults: {dict(results)}\nviolations: {counts or "none"}')
    return counts


def verify_audit_log(experiment):
    """Every gateway's copy verifies and agrees with the stored operations."""
    def size():
        wait_for(lambda: sql(experiment.url, 'SELECT count(*) FROM counterfoil.audit_pending') == '0', 'the audit log')
        return int(sql(experiment.url, 'SELECT sum(length(leaves)) / 32 FROM counterfoil.audit_chunk'))

    def verify():
        """Returns nothing if the last retries were still being logged."""
        before = size()
        wait_for(lambda: sample(gateway, 'audit_entries_published_total') >= before, 'a checkpoint')
        done = command('audit', 'verify', gateway.data / 'audit', '--vkey', key, '--state', gateway.data,
                       '--config', gateway.config_file, seconds=DEADLINE_SECONDS)
        return done if size() == before else None

    key = (experiment.gateways[0].data / 'keys' / 'audit.vkey').read_text().strip()
    for gateway in experiment.gateways:
        done = wait_for(verify, 'the audit log to stop growing')
        assert done.returncode == 0, done.stdout + done.stderr
        # A failed commit may lose deferred entries, such as those of replays. No committed entry may be missing.
        assert not [line for line in gateway.log if 'audit_gap' in line and 'deferred entr' not in line]
        gateway.check_log()
    experiment.note(f'verified {size()} audit entries')


def test_synchronous_replication_keeps_every_guarantee(experiment, database, pytestconfig):
    async def run():
        async with experiment.running(is_synchronous=True):
            await experiment.run(experiment.schedule(options.failovers), options.keys)
            await until(experiment.clients.have_exercised_every_rule, 'every rule to apply')
            await experiment.finish()
            assert not report(experiment)
            await asyncio.to_thread(verify_audit_log, experiment)

    options, timeline = pytestconfig.option, database.timeline()
    asyncio.run(run())
    assert database.timeline() >= timeline + options.failovers
    assert experiment.clients.generated >= options.keys


def test_checker_fails_with_asynchronous_replication(experiment):
    async def run():
        async with experiment.running(is_synchronous=False):
            await experiment.run([experiment.isolate_primary], keys=200)
            await experiment.finish()

    asyncio.run(run())
    assert report(experiment).keys() >= {'duplicates', 'lost_responses'}
    assert any(map(reports_lost_commits, experiment.gateways))
