"""The case of ../test_schema_upgrade.py that only version 1 has."""
from test_schema_upgrade import restore, shift_clock
from upgrade import repeats


def test_tasks_keyless_writes_and_tool_calls_of_release_0_4_0_match_their_retries(cluster, tmp_path):
    shift = repeats.unpack('postgresql', tmp_path)
    restore(cluster, tmp_path / 'dump')
    assert cluster.sql('TABLE counterfoil.schema_version') == '6'
    shift_clock(cluster, shift)
    repeats.check_unpacked(tmp_path, cluster.url)
