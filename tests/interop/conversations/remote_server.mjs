// Usage: remote_server.mjs sse|oauth
// A remote MCP server on loopback, built on the SDK: over HTTP+SSE, or over Streamable HTTP behind OAuth.
// It prints its port. GET /state returns what happened, and POST /expire invalidates the access tokens.
import { randomUUID } from 'node:crypto';

import { InvalidTokenError } from '@modelcontextprotocol/sdk/server/auth/errors.js';
import { requireBearerAuth } from '@modelcontextprotocol/sdk/server/auth/middleware/bearerAuth.js';
import { mcpAuthRouter } from '@modelcontextprotocol/sdk/server/auth/router.js';
import { createMcpExpressApp } from '@modelcontextprotocol/sdk/server/express.js';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { SSEServerTransport } from '@modelcontextprotocol/sdk/server/sse.js';
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js';
import { z } from 'zod';

const state = { sent: [], grants: [] };
const tokens = new Set();
const app = createMcpExpressApp();

function connect(transport) {
  const server = new McpServer({ name: 'mail', version: '1' });
  server.registerTool('send_mail', { inputSchema: { to: z.string() } }, ({ to }) => {
    state.sent.push(to);
    return { content: [{ type: 'text', text: `sent to ${to}` }] };
  });
  return server.connect(transport);
}

function serveSse() {
  const streams = new Map();
  app.get('/sse', (request, response) => {
    const transport = new SSEServerTransport('/messages', response);
    streams.set(transport.sessionId, transport);
    return connect(transport);
  });
  app.post('/messages', (request, response) => streams.get(request.query.sessionId)
    .handlePostMessage(request, response, request.body));
}

function grant(type) {
  const token = randomUUID();
  tokens.add(token);
  state.grants.push(type);
  return { access_token: token, token_type: 'bearer', expires_in: 3600, refresh_token: randomUUID() };
}

function serveOauth(origin) {
  const clients = new Map();
  const challenges = new Map();
  const provider = {
    clientsStore: {
      getClient: (id) => clients.get(id),
      registerClient: (client) => clients.set(client.client_id, client) && client,
    },
    authorize(client, params, response) {
      const code = randomUUID();
      challenges.set(code, params.codeChallenge);
      response.redirect(`${params.redirectUri}?${new URLSearchParams({ code, state: params.state })}`);
    },
    challengeForAuthorizationCode: (client, code) => challenges.get(code),
    exchangeAuthorizationCode: () => grant('code'),
    exchangeRefreshToken: () => grant('refresh'),
    verifyAccessToken(token) {
      if (!tokens.has(token)) throw new InvalidTokenError('expired');
      return { token, scopes: [], expiresAt: Date.now() / 1000 + 3600 };
    },
  };
  const resourceMetadataUrl = `${origin}/.well-known/oauth-protected-resource/mcp`;
  app.use(mcpAuthRouter({ provider, issuerUrl: new URL(origin), resourceServerUrl: new URL('/mcp', origin) }));
  app.use('/mcp', requireBearerAuth({ verifier: provider, resourceMetadataUrl }));
  app.get('/mcp', (request, response) => response.sendStatus(405));
  app.post('/mcp', async (request, response) => {
    const transport = new StreamableHTTPServerTransport({ sessionIdGenerator: undefined });
    await connect(transport);
    await transport.handleRequest(request, response, request.body);
  });
}

app.get('/state', (request, response) => response.json(state));
app.post('/expire', (request, response) => response.json(tokens.clear() ?? null));
const listener = app.listen(0, '127.0.0.1', () => {
  const { port } = listener.address();
  (process.argv[2] === 'sse' ? serveSse : serveOauth)(`http://127.0.0.1:${port}`);
  console.log(port);
});
