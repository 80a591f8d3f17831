"""Release 0.7.0's digests of GraphQL selections and of AWS's client token headers still match.

To regenerate digests-0.7.0.tar.xz, whose keys protect nothing else, run from the repository root:

    COUNTERFOIL_BINARY=../released/build/counterfoil PYTHONPATH=tests/blackbox python3 -m upgrade.test_version_2_digests
"""
import pathlib
import subprocess
import tarfile
import tempfile

from harness.gate import command

from .record import without_owner
from .test_version_2_data import serving

FIXTURE = pathlib.Path(__file__).with_name('digests-0.7.0.tar.xz')
TICKETS = {'unique': {'by': ['ref'], 'for': 'forever'}}
QUERY = 'mutation($z: J, $a: Int, $unset: Int) { open(ref: "A") { x(v: $z) y(v: $a, w: $z, u: $unset) } }'


def mutate(shop, number=1):
    return shop.post('/tickets', None, {}, {'query': QUERY, 'variables': {'z': {'b': [1.0], 'a': None}, 'a': number}})


def create(shop, token='first'):
    return shop.post('/tickets', None, {'X-Amz-Client-Token': token}, {'ref': 'B'})


def test_stored_digests_match(tmp_path):
    (tmp_path / 'data').mkdir(0o700)
    subprocess.run(['tar', '--no-same-owner', '-xpf', FIXTURE, '-C', tmp_path / 'data'], check=True)
    with serving(tmp_path, tickets=TICKETS) as shop:
        assert [each.outcome for each in (mutate(shop), create(shop), create(shop, 'second'))] == ['replayed'] * 3
        assert mutate(shop, 2).status == 422 and not shop.writes()


def main():
    assert ' 0.7.0' in command('--version').stdout
    with tempfile.TemporaryDirectory() as directory, tarfile.open(FIXTURE, 'w:xz') as archive:
        with serving(directory, tickets=TICKETS) as shop:
            assert mutate(shop).state == create(shop).state == 'completed'
        for member in ('counterfoil.db', 'keys', 'audit'):
            archive.add(shop.gate.data / member, member, filter=without_owner)


if __name__ == '__main__':
    main()
