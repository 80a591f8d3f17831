// Usage: mcp_relay_client.mjs SCENARIO COMMAND...
// Plays one scenario with the official SDK, and prints what each of its calls returned or threw.
import { setTimeout as sleep } from 'node:timers/promises';

import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StdioClientTransport } from '@modelcontextprotocol/sdk/client/stdio.js';
import { ElicitRequestSchema } from '@modelcontextprotocol/sdk/types.js';

const [scenario, command, ...args] = process.argv.slice(2);
const client = new Client({ name: 'interop', version: '1' }, { capabilities: { elicitation: { form: {}, url: {} } } });
const patient = { timeout: 2000, resetTimeoutOnProgress: true, onprogress() {} };

function call(input, options) {
  return client.callTool({ name: 'create_report', arguments: input }, undefined, options)
    .catch(({ code, message, data }) => ({ thrown: { code, message, data } }));
}

const scenarios = {
  error: async () => [await call({ fail: 'title is required' })],
  signIn: async () => [await call({ signIn: true }), await call({ signIn: true })],
  progress: async () => [await call({ steps: 60 }, patient)],
  timeout: async () => [await call({ steps: 70 }, { timeout: 500, onprogress() {} }),
    await call({ steps: 70 }, patient)],
  question: async () => [await call({ ask: true })],
  async stop() {
    const stop = new AbortController();
    const onprogress = () => stop.abort('Stopped by the user');
    return [await call({ steps: 1000 }, { signal: stop.signal, onprogress }),
      await call({ steps: 1000 })];
  },
};

client.setRequestHandler(ElicitRequestSchema, () => sleep(2500, { action: 'accept', content: {} }));
await client.connect(new StdioClientTransport({ command, args }));
await client.listTools();
process.stdout.write(`${JSON.stringify({ id: scenario, result: await scenarios[scenario]() })}\n`);
await client.close();
