"""The cases of ../test_mesh.py that only version 1 has."""
import pytest

from harness.keyless import assert_replayed

from ..test_mesh import BILLING, pod


@pytest.mark.parametrize('header', [
    BILLING, f'{BILLING},{BILLING}', f'{BILLING};DNS=pod-#', 'hash=#;Cert="#";Chain="#";dns=billing',
    r'Hash=#;Subject="CN=a\",b;c";URI='])
def test_another_pod_gets_the_response(gate, upstream, path, token, header):
    first = gate.post(path, token, headers=pod(1, header))
    assert_replayed(gate.post(path, token, headers=pod(2, header)))
    assert gate.get(f'/.counterfoil/operations/{first.operation}', headers=pod(3, header)).status == 200
    assert upstream.effects(path) == 1
