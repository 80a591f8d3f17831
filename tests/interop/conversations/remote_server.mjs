// Usage: remote_server.mjs sse|oauth
// A remote MCP server on loopback, built on the SDK: over HTTP+SSE, or over Streamable HTTP behind OAuth.
// It prints its port. GET /state returns what happened, and POST /expire invalidates the access tokens.
import { createMcpExpressApp } from '@modelcontextprotocol/sdk/server/express.js';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { SSEServerTransport } from '@modelcontextprotocol/sdk/server/sse.js';
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js';
import { z } from 'zod';

import { requireToken } from '../remote_mcp/oauth.mjs';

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

function serveOauth(origin) {
  requireToken(app, new URL('/mcp', origin), tokens, state.grants);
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
