"""The cases of ../test_lookup.py that only version 1 has."""
from .. import test_lookup
from ..test_lookup import THING

desk = test_lookup.desk


def test_without_its_parts_nothing_is_asked(desk):
    # Shows that a command without the identity is sent as it is.
    desk.tell(THING)
    for n in range(2):
        assert desk.post(f'-{n}', event=None).outcome == 'created'
    assert (desk.asked(), desk.sent()) == (0, 2)
