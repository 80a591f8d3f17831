// Clients of a remote MCP server, under the control of a test. A call returns the text that a model would see.
import * as v2 from '@modelcontextprotocol/client';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import { InMemoryOAuthClientProvider } from '@modelcontextprotocol/sdk/examples/client/simpleOAuthClientProvider.js';
import { ElicitRequestSchema } from '@modelcontextprotocol/sdk/types.js';

import { aiSdk, openaiAgents, textOf } from './agents.mjs';
import { serveCommands } from './commands.mjs';
import { TIMEOUT_MS, expireTimeout } from './timeouts.mjs';

const INFO = { name: 'interop', version: '1' };
const CALLBACK = 'http://127.0.0.1/callback'; // never requested: the code is read from the redirect
const capabilities = { elicitation: { form: {} } };
const connections = [];
let question = Promise.withResolvers();
let latestCall;

function answerQuestion() {
  return new Promise((resolve) => question.resolve((action) => resolve({ action, content: {} })));
}

async function sdkV1(url, credentials) {
  const client = new Client(INFO, { capabilities });
  client.setRequestHandler(ElicitRequestSchema, answerQuestion);
  await client.connect(new StreamableHTTPClientTransport(new URL(url), credentials));
  await client.listTools();
  return {
    call: (name, input, options) => client.callTool({ name, arguments: input }, undefined, options),
    close: () => client.close(),
  };
}

async function sdkV2(url, credentials, supportedProtocolVersions) {
  const client = new v2.Client(INFO, { capabilities, supportedProtocolVersions, versionNegotiation: { mode: 'auto' } });
  client.setRequestHandler('elicitation/create', answerQuestion);
  await client.connect(new v2.StreamableHTTPClientTransport(new URL(url), credentials));
  await client.listTools();
  return {
    call: (name, input, options) => client.callTool({ name, arguments: input }, options),
    close: () => client.close(),
  };
}

// For each client: how it connects, and the module with its `auth` function.
const CLIENTS = {
  'sdk-v1': [sdkV1, '@modelcontextprotocol/sdk/client/auth.js'],
  'sdk-v2': [sdkV2, '@modelcontextprotocol/client'],
  'ai-sdk': [aiSdk, '@ai-sdk/mcp'],
  'openai-agents': [openaiAgents, '@modelcontextprotocol/client'],
};

// The first connection gets 401, registers the client and sends the user to the consent page.
async function signIn(client, url) {
  const [connect, module] = CLIENTS[client];
  const metadata = { redirect_uris: [CALLBACK], token_endpoint_auth_method: 'none' };
  let page;
  const authProvider = new InMemoryOAuthClientProvider(CALLBACK, metadata, (opened) => { page = opened; });
  await connect(url, { authProvider }).catch((error) => {
    if (!page) throw error;
  });
  const { headers } = await fetch(page, { redirect: 'manual' });
  const authorizationCode = new URL(headers.get('location')).searchParams.get('code');
  await (await import(module)).auth(authProvider, { serverUrl: url, authorizationCode });
  return { authProvider };
}

await serveCommands({
  async connect({ client, url, auth, revisions }) {
    const [connect] = CLIENTS[client];
    const credentials = auth === 'oauth' ? await signIn(client, url)
      : { requestInit: { headers: { Authorization: 'Bearer static-token' } } };
    return connections.push(await connect(url, credentials, revisions)) - 1;
  },
  async call({ connection, name, input }) {
    const call = latestCall = { progress: [], controller: new AbortController() };
    return textOf(await connections.at(connection).call(name, input, {
      timeout: TIMEOUT_MS, signal: call.controller.signal, onprogress: ({ progress }) => call.progress.push(progress),
    }));
  },
  async awaitQuestion() {
    await question.promise;
  },
  async answer({ action }) {
    const reply = await question.promise;
    question = Promise.withResolvers();
    reply(action);
  },
  progress: () => latestCall.progress,
  stop: () => latestCall.controller.abort('Stopped by the user'),
  expireTimeout,
  async close() {
    await Promise.all(connections.splice(0).map((each) => each.close()));
  },
});
