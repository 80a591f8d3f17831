"""The cases of ../test_request_contents.py that only version 1 has."""
from harness.run import Shell
from harness.upstream import Upstream

from .. import test_request_contents
from ..test_request_contents import pay

shell = test_request_contents.shell
upstream = test_request_contents.upstream


def test_run_without_config_names_the_way_to_a_file(shell: Shell, upstream: Upstream) -> None:
    options = '--data', shell.home / 'data', '--host', '127.0.0.1'
    lines = shell.under(options, pay(upstream, 1, 1)).stderr.rpartition('counterfoil: run_')[2].splitlines()
    assert 'version 1' in lines[1] and 'counterfoil init --host HOST --protect' in lines[1] and '--only' in lines[2]
    (shell.home / 'counterfoil.yaml').write_text('version: 2\n')
    for given in options, options[:2]:
        said = shell.under(given, pay(upstream, 2, 2)).stderr
        assert said.endswith('pass --config counterfoil.yaml.\n') and 'counterfoil init' not in said
