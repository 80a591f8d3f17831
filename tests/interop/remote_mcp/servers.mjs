// Usage: servers.mjs CERTIFICATE KEY
// An issue tracker on the official SDKs' Streamable HTTP servers. Each `start` creates a new one at a new path.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';

import { NodeStreamableHTTPServerTransport, toNodeHandler } from '@modelcontextprotocol/node';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { StreamableHTTPServerTransport } from '@modelcontextprotocol/sdk/server/streamableHttp.js';
import * as v2 from '@modelcontextprotocol/server';
import express from 'express';
import { z } from 'zod';

import { serveCommands } from './commands.mjs';
import { requireToken } from './oauth.mjs';

const MODERN = '2026-07-28';
const QUESTION = {
  method: 'elicitation/create', params: { message: 'Sure?', requestedSchema: { type: 'object', properties: {} } },
};
const SDKS = {
  v1: { Server: McpServer, Transport: StreamableHTTPServerTransport },
  v2: { Server: v2.McpServer, Transport: NodeStreamableHTTPServerTransport },
};
const [cert, key] = process.argv.slice(2).map((file) => readFileSync(file));
const says = (text) => ({ content: [{ type: 'text', text }] });

// What a tool needs from the context of either SDK.
function requestOf(context) {
  return context.mcpReq ? { ...context.mcpReq, closeStream: context.http?.closeSSE }
    : { ...context, id: context.requestId, notify: context.sendNotification, closeStream: context.closeSSEStream };
}

// No SDK serves a future revision yet, so this server treats each that it offers as the current one.
function readAsModern(request) {
  const meta = request.body?.params?._meta;
  if (meta) meta['io.modelcontextprotocol/protocolVersion'] = request.headers['mcp-protocol-version'] = MODERN;
}

class EventStore {
  events = [];

  async storeEvent(stream, message) {
    return String(this.events.push({ stream, message }));
  }

  async replayEventsAfter(id, { send }) {
    const { stream } = this.events[id - 1];
    for (const [index, event] of this.events.entries()) {
      if (index >= id && event.stream === stream) await send(String(index + 1), event.message);
    }
    return stream;
  }
}

class Tracker {
  state = { issues: [], grants: [], waiting: 0, cancelled: 0, revision: null };
  tokens = new Set(['static-token']);
  sessions = new Map();
  faults = new Map();
  released = Promise.withResolvers();

  constructor(stack, url) {
    this.stack = stack;
    const app = this.app = express().use(express.json(), (...request) => this.injectFault(...request));
    const modern = toNodeHandler(v2.createMcpHandler(() => this.build(), { responseMode: stack.format }));
    requireToken(app, url, this.tokens, this.state.grants);
    app.all(url.pathname, (request, response) => {
      if (request.body?.method === 'tools/call') this.state.revision = request.get('mcp-protocol-version');
      if (stack.revisions && request.body?.method === 'server/discover') return this.offer(request.body, response);
      if (stack.revisions) readAsModern(request);
      return stack.revision === MODERN ? modern(request, response, request.body) : this.serveLegacy(request, response);
    });
  }

  offer({ id }, response) {
    const result = { supportedVersions: this.stack.revisions, capabilities: { tools: {} }, resultType: 'complete' };
    response.json({ jsonrpc: '2.0', id, result: { ...result, ttlMs: 0, cacheScope: 'private' } });
  }

  async injectFault(request, response, next) {
    const step = request.body?.method ?? request.path;
    const fault = this.faults.get(step);
    if (fault === 'wait') await this.wait();
    else if (this.faults.delete(step)) return response.sendStatus(fault);
    return next();
  }

  async serveLegacy(request, response) {
    const { server, revision, sessions, format } = this.stack;
    const id = request.get('mcp-session-id');
    if (id) return this.sessions.get(id)?.handleRequest(request, response, request.body) ?? response.sendStatus(404);
    if (request.method !== 'POST') return response.sendStatus(405);
    // The clients ask for their newest revision, which the SDK would accept.
    if (request.body.method === 'initialize') request.body.params.protocolVersion = revision;
    const transport = new SDKS[server].Transport({
      enableJsonResponse: format === 'json',
      ...(sessions === 'sessions' && { sessionIdGenerator: randomUUID, eventStore: new EventStore() }),
      retryInterval: 20,
      onsessioninitialized: (issued) => this.sessions.set(issued, transport),
    });
    await this.build().connect(transport);
    return transport.handleRequest(request, response, request.body);
  }

  // Only its annotation shows that `backlog` is a read. In 2026-07-28, the title must also be in a header.
  build() {
    const { issues } = this.state;
    const server = new SDKS[this.stack.server].Server({ name: 'tracker', version: '1' });
    const inputSchema = z.object({ title: z.string().meta({ 'x-mcp-header': 'Title' }) });
    const tool = (act) => ({ title }, context) => this.work(server, title, requestOf(context), act);
    server.registerTool('create_issue', { inputSchema }, tool((title) => `Created issue ${issues.push(title)}`));
    server.registerTool('backlog', { inputSchema, annotations: { readOnlyHint: true } },
      tool(() => `${issues.length} open`));
    return server;
  }

  // The title `ask` asks the user first, `slow` waits after its effect, and `poll` closes its stream.
  async work(server, title, request, act) {
    if (title === 'ask') {
      const answer = this.stack.revision === MODERN ? request.inputResponses?.sure
        : await server.server.elicitInput(QUESTION.params, { relatedRequestId: request.id });
      if (!answer) return v2.inputRequired({ inputRequests: { sure: QUESTION } });
      if (answer.action !== 'accept') return says('Declined');
    }
    const result = says(act(title));
    const progressToken = request._meta?.progressToken;
    if (title === 'poll') request.closeStream();
    if (title === 'slow') {
      request.signal.addEventListener('abort', () => this.state.cancelled++);
      for (const progress of progressToken === undefined ? [] : [1, 2]) {
        await request.notify({ method: 'notifications/progress', params: { progressToken, progress } });
      }
      await this.wait();
    }
    return result;
  }

  wait() {
    this.state.waiting++;
    return this.released.promise;
  }
}

let tracker;
const listener = createServer({ cert, key, keepAliveTimeout: 0 }, (...request) => tracker.app(...request));
await once(listener.listen(0, '127.0.0.1'), 'listening');
await serveCommands({
  start(stack) {
    const url = new URL(`https://localhost:${listener.address().port}/trackers/${randomUUID()}`);
    tracker = new Tracker(stack, url);
    return url;
  },
  state: () => tracker.state,
  release: () => tracker.released.resolve(),
  // `step` is a JSON-RPC method or a path. `fault` is a status for its next request, or 'wait'.
  inject: ({ step, fault }) => tracker.faults.set(step, fault),
  expire: ({ what }) => tracker[what].clear(),
});
