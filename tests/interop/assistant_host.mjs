// Usage: assistant_host.mjs FILE
// The official SDK as the host of the servers in FILE, controlled by JSON-RPC requests on stdin.
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';

import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StdioClientTransport } from '@modelcontextprotocol/sdk/client/stdio.js';
import { ElicitRequestSchema } from '@modelcontextprotocol/sdk/types.js';

const clients = {};
let answer, questions;

await Promise.all(Object.entries(JSON.parse(readFileSync(process.argv[2])).mcpServers).map(async ([name, entry]) => {
  clients[name] = new Client({ name: 'interop', version: '1' }, { capabilities: { elicitation: { form: {} } } });
  clients[name].setRequestHandler(ElicitRequestSchema, () => {
    questions++;
    return { action: answer, content: {} };
  });
  await clients[name].connect(new StdioClientTransport({ ...entry, env: { ...process.env, ...entry.env } }));
  await clients[name].listTools();
}));
console.log('ready');

for await (const line of createInterface({ input: process.stdin })) {
  const { id, method, params } = JSON.parse(line);
  const [server, name] = method.split('/');

  [answer, questions] = [params.answer, 0];
  const result = await clients[server].callTool({ name, arguments: params.input }, undefined, { timeout: params.timeout })
    .catch(({ code }) => ({ thrown: code }));
  console.log(JSON.stringify({ id, result: { ...result, questions } }));
}
await Promise.all(Object.values(clients).map((client) => client.close()));
