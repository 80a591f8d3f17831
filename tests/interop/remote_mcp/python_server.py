"""The Python SDK's Streamable HTTP server: python_server.py FOLDER sessions|stateless json|sse.

It prints its port. Its tool appends a line to FOLDER/issues, and responds once FOLDER/release exists.
"""
import asyncio
import pathlib
import socket
import sys

import uvicorn
from mcp.server.fastmcp import FastMCP

POLLS_MAX, POLL_SECONDS = 3000, 0.02
folder = pathlib.Path(sys.argv[1])
server = FastMCP(stateless_http='stateless' in sys.argv, json_response='json' in sys.argv, log_level='ERROR')


@server.tool()
async def create_issue(title: str) -> str:
    with open(folder / 'issues', 'a') as issues:
        print(title, file=issues)
    number = len((folder / 'issues').read_text().splitlines())
    for _ in range(POLLS_MAX):
        if (folder / 'release').exists():
            break
        await asyncio.sleep(POLL_SECONDS)
    return f'Created issue {number}'


listener = socket.create_server(('127.0.0.1', 0))
print(listener.getsockname()[1], flush=True)
uvicorn.Server(uvicorn.Config(server.streamable_http_app(), log_level='error')).run([listener])
