"""A gateway whose file cannot follow a job leaves it to the others."""
import pytest

from gateways import cli
from harness.rules import said
from harness.waiting import eventually

PLAIN = {'route': 'POST /deploy', 'unique': {'by': ['release']}}
FOLLOWED = PLAIN | {'job': {'get': '/job?id={id}', 'state': '/status', 'completed': ['done'], 'every': '100ms'}}
VERSION_2 = {'version': 2, 'undeclared': 'record', 'accounts': {'from': 'credential'}}


def states(gateway):
    return {write['state'] for write in gateway.operator('/api/operations').json()['operations']}


def start_jobs(gateway, upstream, count):
    upstream.always('/deploy', said({'id': 'd1'}, 202))
    upstream.always('/job', said({'status': 'working'}, works=False))
    return [gateway.post('/deploy', json={'release': n}).operation for n in range(count)]


@pytest.mark.parametrize('before', [{'deploy': PLAIN}, {}], ids=['setting', 'action'])
def test_jobs_survive_a_rolling_edit(cluster, pair, upstream, before):
    older, newer = pair(**VERSION_2, actions=before)
    cluster.reload(newer, actions={'deploy': FOLLOWED})
    start_jobs(newer, upstream, 8)
    eventually(lambda: len(upstream.seen('/job')) >= 32 or 'unknown' in states(older))
    assert states(older) == {'running'}
    upstream.always('/job', said({'status': 'done'}, works=False))
    eventually(lambda: states(older) == {'completed'})
    assert upstream.effects() == 8


def test_job_becomes_unknown_once_no_file_follows_it(cluster, pair, upstream):
    gateways = pair(**VERSION_2, actions={'deploy': FOLLOWED})
    resolved, lost = start_jobs(gateways[0], upstream, 2)
    cli(gateways[1], 'op', 'resolve', resolved, '--happened', '--why', 'it is deployed')
    for gateway in gateways:
        cluster.reload(gateway, actions={'deploy': PLAIN})
    eventually(lambda: states(gateways[0]) == {'completed', 'unknown'})
    assert lost in cli(gateways[0], 'op', 'list', '--needs-operator')
    assert any(entry.get('reason') == 'it is deployed' for entry in cluster.entries(gateways[0]))
