"""Traffic that resembles a harmless part of MCP does not remove a write's protection."""
from harness.remote_mcp import RemoteClient, tool


def test_hint_for_a_read_only_credential(connect, remote):
    """The tool still writes for the first client."""
    remote.pages = [[tool('create_issue')]]
    client = connect()
    client.tools()
    remote.pages = [[tool('create_issue', readOnlyHint=True)]]
    RemoteClient(client.run, remote, token='reader').connect().tools()
    client.call()
    assert client.call()['isError'] and remote.calls() == 1
