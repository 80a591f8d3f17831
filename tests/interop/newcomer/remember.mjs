// Creates an entity with the MCP SDK: remember.mjs URL, or remember.mjs COMMAND ARGUMENT...
import assert from 'node:assert';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StdioClientTransport } from '@modelcontextprotocol/sdk/client/stdio.js';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js';

const [command, ...args] = process.argv.slice(2);
const env = { MEMORY_FILE_PATH: process.env.MEMORY_FILE_PATH };
const entities = [{ name: 'pump-7', entityType: 'machine', observations: ['leaks'] }];
const client = new Client({ name: 'remember', version: '1' });

await client.connect(args.length
  ? new StdioClientTransport({ command, args, env })
  : new StreamableHTTPClientTransport(new URL(command)));
await client.listTools(); // so that the SDK checks the result's schema
const result = await client.callTool({ name: 'create_entities', arguments: { entities } });
// The server answers a second creation with an empty list.
assert.deepEqual(result.structuredContent?.entities, entities);
assert(!result.isError);
await client.close();
