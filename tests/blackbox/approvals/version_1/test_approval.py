"""The cases of ../test_approval.py that only version 1 has."""
from .. import test_approval as shared

book = shared.book
config_of_file = shared.config_of_file


def test_a_missing_field_does_not_ask(gate, upstream, book, token, account):
    shared.test_when_a_person_is_asked(gate, upstream, book, token, account, 'is', {'place': 'production'}, {})
