"""The cases of ../test_erase.py that only version 1 has."""
import pytest

from harness.changes import reload
from harness.keyless import Keyless
from harness.waiting import eventually

from .. import test_erase
from ..test_erase import AUDIT, CLIENT, EMAIL, assert_nothing_remains, erase, file, op, pay

api = test_erase.api


@pytest.mark.every_case
@pytest.mark.parametrize('is_erased_first', [True, False])
def test_version_1_key_moves_to_version_2(start_gate, api, is_erased_first):
    # Without the summary, which shows how such a key was made.
    gate = start_gate(None, file(api, 1))
    write = pay(gate, 'first')
    if is_erased_first:
        erase(gate, write)
    assert 'config accept' in reload(gate, file(api, unique={'by': ['email']}))
    assert not reload(gate, file(api, name='renamed', unique={'by': ['order', 'email']}))
    erase(gate, write)
    gate.stop()
    assert pay(gate.restart()).status == 410 and api.effects('/pay') == 1


def test_version_1_write_without_a_key(start_gate, api):
    # It still stops a possible repeat, but no longer stores that request.
    gate = start_gate(api, {'without_token': 'generate', 'upstreams': {'default': {'url': api.url}}, 'actions': {
        'pay': {'route': 'POST /pay', 'repeatable': False}}, 'audit': AUDIT})
    client = Keyless(gate, api, CLIENT, '/pay')
    write = client.write(name=EMAIL)
    assert client.write(name=EMAIL).slug == 'possible-repeat'
    eventually(lambda: EMAIL in op(gate, 'show', write.operation))
    erase(gate, write)
    assert client.write(name=EMAIL).slug == 'possible-repeat' and client.effects == 1
    assert_nothing_remains(gate, write)
