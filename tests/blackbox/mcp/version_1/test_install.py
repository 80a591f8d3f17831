"""mcp install without a file, and the confirmation tool in a host's tool filter."""
import re

import pytest

from .. import test_install
from ..test_install import servers, write, write_servers

home, mcp = test_install.home, test_install.mcp


@pytest.mark.parametrize('name, text', [
    ('a.json', '{"mcpServers": {"a": {"includeTools": ["read"], "command": "x"}}}'),
    ('a.json', '{"mcpServers": {"a": {"command": "x", "tools": [\n  "read", // one\n  "write" /* two */ ,\n]}}}'),
    ('a.toml', '[mcp_servers.a]\ncommand = "x"\nenabled_tools = [\n  "read" # one\n]\n')])
def test_a_tool_filter_gains_the_confirmation_tool(mcp, home, name, text):
    file = write(home / name, text)
    for _ in range(2):
        mcp('install', file)
        [tool] = re.findall('"counterfoil_confirm_[0-9a-f]{8}"', file.read_text())
    mcp('uninstall', file)
    assert file.read_text() == text
    for other in (text.replace('"read"', f'"read", {tool}'), text.replace('"read"', '"*"')):
        mcp('install', write(file, other))
        assert ('"*"' in other) != (tool in file.read_text())
        mcp('uninstall', file)
        assert file.read_text() == other


def test_the_filter_names_the_tool_that_the_server_offers(mcp, home, host):
    file = write_servers(home, mail={'command': 'x', 'includeTools': ['read']})
    mcp('install', file)
    client = host.connect('--name', 'mail')
    offered = client.request('tools/list')['tools'] + client.request('tools/list', cursor='1')['tools']
    assert servers(file)['mail']['includeTools'] == ['read', offered[-1]['name']]


def test_entry_keeps_its_only_option_until_it_is_unwrapped(mcp, home):
    """A user adds the option by hand."""
    entry = {'command': 'x', 'args': ['y']}
    file = write_servers(home, a={'command': 'counterfoil', 'args': [
        'mcp', '--name', 'a', '--only', 'pay by id', '--installed', '--wrap', '--', 'x', 'y']})
    mcp('install', '--approve', 'wipe', file)
    assert {'--only', 'pay by id', 'wipe'} <= set(servers(file)['a']['args'])
    mcp('uninstall', file)
    assert servers(file) == {'a': entry}
