"""What `mcp install` says about entries without a file."""
from harness.mcp import Host

from ..test_coverage import UNIQUE, declare, run, write_entries


def test_install_without_a_file_advises_init(host: Host) -> None:
    file = write_entries(host, mail={'command': 'x'})
    said = run(host, 'mcp', 'install', file).stdout
    assert '1 server follows version 1' in said and 'counterfoil mcp init' in said
    declare(host, {'mail/send': UNIQUE})
    assert 'add --config counterfoil.yaml' in run(host, 'mcp', 'install', file).stdout
