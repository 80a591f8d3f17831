"""A leader that dies or cannot sign does not hold up the other gateways."""
import errno

from harness.fault import FOREVER, Machine, needs_machine
from harness.waiting import eventually
from harness.witness import Anchor


def test_a_long_store_lease_does_not_delay_the_next_leader(pair, cluster):
    leader, follower = pair(store_lease='2m')
    assert cluster.sql('SELECT lease_ms FROM counterfoil.leader') == '15000'  # writes stop at a backlog of 60 s
    leader.kill9()
    assert follower.post('/write', 'key').status == 201
    eventually(lambda: cluster.sql('SELECT count(*) FROM counterfoil.audit_pending') == '0', 60)
    follower.wait_gauge('cluster_leader', 1)
    assert cluster.sql('SELECT count(*) FROM counterfoil.owner') == '2'


@needs_machine
def test_a_leader_with_a_full_disk_hands_over(cluster, tmp_path, request):
    anchor = Anchor()
    request.addfinalizer(anchor.stop)
    cluster.settings['audit']['anchors'] = [anchor.url]
    full = cluster.add(store_lease='4s')
    machine = Machine(tmp_path, full.data)
    full.env = machine.env
    full.start()
    machine.arm('error', times=FOREVER, number=errno.ENOSPC)
    assert full.post('/write', 'first').status == 201
    full.wait_log('No space left on device')
    assert not [line for line in full.log if 'restore' in line and '"store-created"' not in line]
    assert full.post('/write', 'alone').status == 201
    assert cluster.log_size() >= 4  # it keeps leading while it is alone

    healthy = cluster.start()
    healthy.wait_gauge('cluster_leader', 1)
    full.wait_gauge('cluster_leader', 0)
    assert full.post('/write', 'after').status == 201
    size = cluster.log_size()
    eventually(lambda: f'\n{size}\n' in anchor.files.get('checkpoint', ''))

    machine.disarm()
    healthy.stop()
    eventually(lambda: cluster.sql('SELECT lease_ms FROM counterfoil.leader') == '4000', 120)
    assert cluster.entries(full)
