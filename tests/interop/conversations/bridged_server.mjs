// Usage: bridged_server.mjs both|modern|oauth|issuer|sessions|CERTIFICATE KEY
// A remote MCP server on loopback, built on the SDK, which is also a proxy to itself. It prints its port.
// With `issuer`, its authorization server has another origin.
// GET /state returns what happened. POST /next with {status, text, headers, works} plans the response to a call.
// POST /forget ends every session and sign-in. After POST /pause it accepts no connection until its input has a line.
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';

import { toNodeHandler } from '@modelcontextprotocol/node';
import { SSEServerTransport } from '@modelcontextprotocol/sdk/server/sse.js';
import { McpServer, createMcpHandler } from '@modelcontextprotocol/server';
import express from 'express';
import { z } from 'zod';

import { requireToken } from '../remote_mcp/oauth.mjs';

const [mode, key] = process.argv.slice(2);
const state = { orders: [], calls: [], grants: [], tunnels: [], requests: [] };
const app = express().use(express.json()).use(({ path, headers }, response, next) => {
  state.requests.push({ path, key: headers['x-api-key'], authorization: headers.authorization });
  next();
});
const plan = [], tokens = new Set(), sessions = new Set(), streams = new Map();

function build() {
  const server = new McpServer({ name: 'shop', version: '1' });
  const marked = (type, name) => type.meta({ 'x-mcp-header': name }).optional();
  const inputSchema = z.object({
    item: z.string(),
    region: marked(z.string(), 'Region'),
    box: z.object({ count: marked(z.int(), 'Count'), gift: marked(z.boolean(), 'Gift') }).optional(),
  });
  server.registerTool('order', { inputSchema }, ({ item }) => (
    { content: [{ type: 'text', text: `${state.orders.push(item)}` }] }));
  return server;
}

function followPlan(request, response, next) {
  if (request.body?.method !== 'tools/call') return next();
  state.calls.push(Object.fromEntries(Object.entries(request.headers).filter(([name]) => name.startsWith('mcp-'))));
  if (!plan.length) return next();
  const { status, text, headers = {}, works, error } = plan.shift();
  if (works) state.orders.push(request.body.params.arguments.item);
  if (!status) return request.socket.destroy();
  if (error) return response.json({ jsonrpc: '2.0', id: request.body.id, error });
  return response.status(status).set(headers).send(text);
}

function requireSession(request, response, next) {
  if (request.body?.method === 'initialize') response.set('mcp-session-id', [...sessions.add(randomUUID())].at(-1));
  else if (!sessions.has(request.get('mcp-session-id'))) return response.sendStatus(404);
  return next();
}

function serve(origin) {
  const handler = toNodeHandler(createMcpHandler(build, mode === 'modern' ? { legacy: 'reject' } : {}));
  app.post('/token', express.urlencoded(), (request, response, next) => (
    request.body.grant_type === 'refresh_token' ? response.status(400).json({ error: 'invalid_grant' }) : next()));
  if (mode === 'oauth') requireToken(app, new URL('/mcp', origin), tokens, state.grants);
  if (mode === 'issuer')
    requireToken(app, new URL('/mcp', origin), tokens, state.grants, origin.replace('127.0.0.1', 'localhost'));
  if (mode === 'sessions') app.use('/mcp', requireSession);
  app.all('/mcp', followPlan, (request, response) => handler(request, response, request.body));
  app.get('/sse', (request, response) => {
    const transport = new SSEServerTransport('/messages', response);
    streams.set(transport.sessionId, transport);
    return build().connect(transport);
  });
  app.post('/messages', followPlan, (request, response) => streams.get(request.query.sessionId)
    .handlePostMessage(request, response, request.body));
}

const listener = key ? https.createServer({ cert: readFileSync(mode), key: readFileSync(key) }, app)
  : http.createServer(app);
listener.listen(0, '127.0.0.1', () => {
  const { port } = listener.address();
  listener.on('connect', (request, socket) => {
    state.tunnels.push(request.url);
    socket.on('error', () => {}).write('HTTP/1.1 200 OK\r\n\r\n');
    socket.pipe(net.connect(port, '127.0.0.1')).pipe(socket);
  });
  app.get('/state', (request, response) => response.json(state));
  app.get('/busy', (request, response) => response.sendStatus(429));
  app.post('/next', (request, response) => response.json(plan.push(request.body)));
  app.post('/forget', (request, response) => response.json(tokens.clear() ?? sessions.clear() ?? null));
  app.post('/pause', (request, response) => {
    response.on('finish', () => listener.close().closeAllConnections()).json(null);
    process.stdin.once('data', () => listener.listen(port, '127.0.0.1', () => console.log(port)));
  });
  serve(`http://127.0.0.1:${port}`);
  console.log(port);
});
