// A tool on the official SDK that asks before it appends a line to the file `deployed`.
import { appendFileSync } from 'node:fs';

import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { StdioServerTransport } from '@modelcontextprotocol/sdk/server/stdio.js';
import { z } from 'zod';

const server = new McpServer({ name: 'confirming', version: '1' });

server.registerTool('deploy', { inputSchema: { isError: z.boolean() } }, async ({ isError }) => {
  const { action } = await server.server.elicitInput({ message: 'Deploy?', requestedSchema: { type: 'object', properties: {} } });

  if (action !== 'accept') return { content: [{ type: 'text', text: 'Not deployed.' }], isError };
  appendFileSync('deployed', 'done\n');
  return { content: [{ type: 'text', text: 'Deployed.' }] };
});

await server.connect(new StdioServerTransport());
