// The official SDK's low-level server. Each step of a tool appends one character to the file `steps`.
import { appendFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { Server } from '@modelcontextprotocol/sdk/server/index.js';
import { StdioServerTransport } from '@modelcontextprotocol/sdk/server/stdio.js';
import { CallToolRequestSchema, ListToolsRequestSchema, UrlElicitationRequiredError }
  from '@modelcontextprotocol/sdk/types.js';

const server = new Server({ name: 'relay', version: '1' }, { capabilities: { tools: {} } });
let wasSignInOffered = false;

server.setRequestHandler(ListToolsRequestSchema, () => ({
  tools: [{ name: 'create_report', inputSchema: { type: 'object' } }],
}));

server.setRequestHandler(CallToolRequestSchema, async ({ params }, { signal, sendNotification }) => {
  const { steps = 1, fail, ask, signIn } = params.arguments;
  const progressToken = params._meta?.progressToken;

  if (fail) throw new Error(fail);
  if (signIn && !wasSignInOffered) {
    wasSignInOffered = true;
    throw new UrlElicitationRequiredError([
      { mode: 'url', elicitationId: 'login', url: 'http://127.0.0.1/login', message: 'Sign in' }]);
  }
  if (ask) await server.elicitInput({ message: 'Sure?', requestedSchema: { type: 'object', properties: {} } });
  for (let progress = 1; progress <= steps && !signal.aborted; progress++) {
    appendFileSync('steps', '.');
    if (progressToken !== undefined) {
      await sendNotification({ method: 'notifications/progress', params: { progressToken, progress } });
    }
    await sleep(50);
  }
  if (signal.aborted) writeFileSync('stopped', '');
  return { content: [{ type: 'text', text: 'done' }] };
});

await server.connect(new StdioServerTransport());
