"""The counterpart of mcp_driver.mjs for the official Python SDK."""
import asyncio
import contextlib
import json
import sys

import anyio
from mcp import ClientSession, StdioServerParameters, stdio_client
from mcp.client.streamable_http import streamable_http_client


def respond(request, result=None):
    print(json.dumps({'id': request['id'], 'result': result}), flush=True)


async def connect(stack, server):
    transport = (streamable_http_client(server['url']) if 'url' in server
                 else stdio_client(StdioServerParameters(**server)))
    streams = await stack.enter_async_context(transport)
    session = await stack.enter_async_context(ClientSession(*streams[:2]))
    await session.initialize()
    await session.list_tools()
    return session


async def call(session, request):
    try:
        result = await session.call_tool(request['params']['name'], request['params']['arguments'])
        respond(request, '\n'.join(block.text for block in result.content))
    except (Exception, asyncio.CancelledError) as error:
        respond(request, {'thrown': repr(error)})


async def main():
    session = pending = None
    async with contextlib.AsyncExitStack() as stack:
        while line := await asyncio.to_thread(sys.stdin.readline):
            request = json.loads(line)
            if request['method'] == 'tools/call':
                pending = asyncio.create_task(call(session, request))
                continue
            if request['method'] == 'open':
                session = await connect(stack, request['params'])
            elif request['method'] == 'abort':
                pending.cancel()
            else:
                await stack.aclose()
            respond(request)
        # The SDK raises if the response to an aborted call arrives while its session closes.
        with contextlib.suppress(anyio.ClosedResourceError, anyio.BrokenResourceError):
            await stack.aclose()


asyncio.run(main())
