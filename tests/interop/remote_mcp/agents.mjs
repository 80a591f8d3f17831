// Agent loops of two libraries. Their model is a script: it makes the test's calls, and returns what it is shown.
import { randomUUID } from 'node:crypto';

import { TIMEOUT_MS } from './timeouts.mjs';

const TURNS_MAX = 20;
const PROMPT = 'File the issue';

export function textOf(value) {
  if (typeof value === 'string') return value;
  return Array.isArray(value) ? value.map(textOf).join('\n') : textOf(value.text ?? value.content ?? value.value);
}

// Starts loop(turn), and resolves at the model's first turn. turn(output) gives the next call, or nothing to finish.
async function scripted(connection, loop) {
  let shown = Promise.withResolvers();
  let next;
  const finished = loop((output) => {
    next = Promise.withResolvers();
    shown.resolve(output && textOf(output));
    return next.promise;
  });
  await Promise.race([shown.promise, finished]);
  return {
    call(name, input) {
      shown = Promise.withResolvers();
      next.resolve({ id: randomUUID(), name, input: JSON.stringify(input) });
      return Promise.race([shown.promise, finished]);
    },
    close() {
      next.resolve();
      return finished.finally(() => connection.close());
    },
  };
}

export async function aiSdk(url, { authProvider, requestInit }) {
  const { createMCPClient } = await import('@ai-sdk/mcp');
  const { generateText, stepCountIs } = await import('ai');
  const client = await createMCPClient({ transport: { type: 'http', url, authProvider, ...requestInit } });
  const tools = await client.tools();
  const model = (turn) => ({
    specificationVersion: 'v4',
    provider: 'test',
    modelId: 'script',
    supportedUrls: {},
    async doGenerate({ prompt }) {
      const call = await turn(prompt.at(-1).content[0].output);
      return {
        content: call ? [{ type: 'tool-call', toolCallId: call.id, toolName: call.name, input: call.input }] : [],
        finishReason: { unified: call ? 'tool-calls' : 'stop' },
        usage: { inputTokens: {}, outputTokens: {} },
        warnings: [],
      };
    },
  });
  return scripted(client, (turn) => generateText({
    model: model(turn), tools, prompt: PROMPT, stopWhen: stepCountIs(TURNS_MAX), timeout: { toolMs: TIMEOUT_MS },
  }));
}

export async function openaiAgents(url, credentials) {
  const agents = await import('@openai/agents');
  agents.setTracingDisabled(true);
  const server = new agents.MCPServerStreamableHttp({
    url, ...credentials, timeout: TIMEOUT_MS, clientSessionTimeoutSeconds: 600, cacheToolsList: true,
  });
  await server.connect();
  const content = [{ type: 'output_text', text: 'Done' }];
  const done = { type: 'message', role: 'assistant', status: 'completed', content };
  const model = (turn) => ({
    async getResponse({ input }) {
      const call = await turn(input.at(-1).output);
      const item = call ? { type: 'function_call', callId: call.id, name: call.name, arguments: call.input } : done;
      return { usage: new agents.Usage(), output: [item] };
    },
  });
  return scripted(server, (turn) => agents.run(
    new agents.Agent({ name: 'filer', model: model(turn), mcpServers: [server] }), PROMPT, { maxTurns: TURNS_MAX }));
}
