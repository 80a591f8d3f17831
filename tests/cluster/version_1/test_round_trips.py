"""The cases of ../test_round_trips.py with a version 1 file."""
import pytest

import test_round_trips as shared

wire, within_one_day = shared.wire, shared.within_one_day


@pytest.mark.parametrize('action', [shared.BY, {'route': 'POST /bill'}], ids=['with by', 'without by'])
def test_a_write_in_a_task_takes_few_round_trips(cluster, wire, upstream, action):
    shared.test_a_write_in_a_task_takes_at_most_half_as_many_round_trips_again(cluster, wire, upstream,
                                                                               {'actions': {'bill': action}})
