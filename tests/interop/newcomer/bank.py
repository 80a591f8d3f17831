"""A stdio MCP server whose tool appends to ./ledger. FastMCP checks its arguments, or with `low` the plain Server."""
import sys

import pydantic
from mcp.server.fastmcp import FastMCP

server = FastMCP('bank')


@server.tool()
def pay(ref: str, amount: int) -> str:
    with open('ledger', 'a') as ledger:
        ledger.write(ref)
    pydantic.TypeAdapter(pydantic.PositiveInt).validate_python(amount)
    return 'paid'


if sys.argv[1] == 'low':
    server._mcp_server.call_tool(validate_input=True)(server.call_tool)
server.run()
