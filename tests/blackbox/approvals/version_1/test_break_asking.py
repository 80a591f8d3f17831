"""The cases of ../test_break_asking.py that only version 1 has."""
import pytest

from .. import test_break_asking as shared
from ..test_break_asking import config_of_file  # noqa: F401 (fixtures)


@pytest.mark.parametrize('target, value', [
    ('any', {}), ('list', {'place': None}), ('text?p=production&laces=1', {'n': 1})])
def test_a_missing_field_does_not_ask(gate, upstream, token, account, target, value):
    shared.test_what_is_something_else(gate, upstream, token, account, target, value)
