"""driven.py SERVER...: the same as driven.mjs for Python's MCP SDK, without an agent. A call brings its own timeout."""
import asyncio
import datetime
import json
import os
import sys

from mcp import ClientSession, McpError, StdioServerParameters
from mcp.client.stdio import stdio_client

GITLAB = {'GITLAB_API_URL': 'http://127.0.0.1:9205/api/v4', 'GITLAB_PERSONAL_ACCESS_TOKEN': 'mock-token'}


async def main():
    server = StdioServerParameters(command=sys.argv[1], args=sys.argv[2:], env=GITLAB)
    async with stdio_client(server) as streams, ClientSession(*streams) as session:
        await session.initialize()
        await session.list_tools()
        print(os.getpid(), flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            call = json.loads(line)
            timeout = datetime.timedelta(milliseconds=1) if call['times_out'] else None
            try:
                result = await session.call_tool(call['name'], call['input'], timeout)
                text = '\n'.join(item.text for item in result.content)
            except McpError as error:
                text = str(error)
            print(json.dumps(text), flush=True)


asyncio.run(main())
