"""--upstream without a configuration file."""
from harness.mcp import outcome

from ..test_own_tools import request, tools


def test_upstream_option_needs_no_configuration(host, upstream, path):
    assert host.run('mcp', '--upstream', 'nonsense').returncode == 2
    client = host.attach('--upstream', upstream.url)
    assert outcome(request(client, path)) == 'created'
    assert list(tools(host.attach())) == ['counterfoil_status', 'counterfoil_cancel']
    assert host.run('mcp', '--upstream', upstream.url + '/v2').returncode == 2
    host.stop_gateway()
    assert client.wait_exit() == 1
    assert path in host.run('op', 'list', '--json').stdout  # restarts it with the same upstream
    assert outcome(request(host.attach('--upstream', upstream.url + '/'), path)) == 'possible-repeat'
    assert len(upstream.seen(path)) == 1


def test_another_upstream_needs_another_directory(host, upstream, path):
    """Otherwise a call to the second API would get the first one's stored result."""
    assert outcome(request(host.attach('--upstream', upstream.url + '/staging'), path)) == 'created'
    host.stop_gateway()
    refused = host.run('mcp', '--upstream', upstream.url + '/live')
    assert refused.returncode == 2 and 'another --upstream' in refused.stderr
    assert outcome(request(host.attach('--upstream', upstream.url + '/staging'), path)) == 'possible-repeat'
    assert [len(upstream.seen(prefix + path)) for prefix in ('/staging', '/live')] == [1, 0]
