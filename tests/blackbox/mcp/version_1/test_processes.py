"""A wrapper without a file uses the one that its data directory remembers."""
import pytest

from harness.mcp import outcome


@pytest.mark.slow
def test_wrapper_without_config_restarts_the_gateway_with_its_configuration(host):
    options = host.configure(undeclared='deny')
    assert outcome(host.connect(*options).call()) == 'undeclared'
    host.stop_gateway()
    assert outcome(host.connect().call()) == outcome(host.connect(*options).call()) == 'undeclared'
    host.stop_gateway()
    options[1].unlink()
    refused = host.run('mcp', '--wrap', '--', 'true')
    assert refused.returncode == 1 and str(options[1]) in refused.stderr
    assert host.effects() == 0
    (host.data / 'attach').unlink()
    assert outcome(host.connect().call()) == 'created'
