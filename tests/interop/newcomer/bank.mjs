// A stdio MCP server on version 1 or 2 of the SDK, whose tool appends to ./ledger.
import { appendFileSync } from 'node:fs';
import { z } from 'zod';

const isFirst = process.argv[2] === '1';
const { McpServer } = await import(`@modelcontextprotocol/${isFirst ? 'sdk/server/mcp.js' : 'server'}`);
const { StdioServerTransport } =
  await import(`@modelcontextprotocol/${isFirst ? 'sdk/server/stdio.js' : 'server/stdio'}`);
const server = new McpServer({ name: 'bank', version: '1' });

server.registerTool('pay', { inputSchema: z.object({ ref: z.string(), amount: z.number() }) }, ({ ref, amount }) => {
  appendFileSync('ledger', ref);
  z.number().positive().parse(amount);
  return { content: [{ type: 'text', text: 'paid' }] };
});
await server.connect(new StdioServerTransport());
