// The agent on the Vercel AI SDK, with that SDK's MCP client.
import { randomUUID } from 'node:crypto';
import { createMCPClient } from '@ai-sdk/mcp';
import { Experimental_StdioMCPTransport as StdioTransport } from '@ai-sdk/mcp/mcp-stdio';
import { generateText, stepCountIs, tool } from 'ai';
import { textOf } from './script.mjs';
import { TIMEOUT_MS, TURNS_MAX, gitlabServer, httpTools } from './tools.mjs';

/**
 * @param {string} prompt
 * @param {import('./script.mjs').Script} script
 * @returns {Promise<void>}
 */
export async function runAgent(prompt, script) {
  const gitlab = await createMCPClient({ transport: new StdioTransport(gitlabServer) });
  try {
    const tools = /** @type {import('ai').ToolSet} */ (await gitlab.tools());
    for (const { name, description, parameters, execute } of httpTools) {
      tools[name] = tool({ description, inputSchema: parameters, execute });
    }
    await generateText({
      model: scriptedModel(script), prompt, tools,
      stopWhen: stepCountIs(TURNS_MAX), timeout: { toolMs: TIMEOUT_MS },
    });
  } finally {
    await gitlab.close();
  }
}

/**
 * @param {import('./script.mjs').Script} script
 * @returns {Extract<import('ai').LanguageModel, {specificationVersion: 'v4'}>}
 */
function scriptedModel(script) {
  return {
    specificationVersion: 'v4',
    provider: 'example',
    modelId: 'script',
    supportedUrls: {},
    async doGenerate({ prompt }) {
      const { value: call } = await script.next(textOf(prompt.at(-1)));
      return {
        content: call
          ? [{ type: 'tool-call', toolCallId: randomUUID(), toolName: call.name, input: JSON.stringify(call.input) }]
          : [{ type: 'text', text: 'Done' }],
        finishReason: { unified: call ? 'tool-calls' : 'stop', raw: undefined },
        usage: {
          inputTokens: { total: 0, noCache: 0, cacheRead: 0, cacheWrite: 0 },
          outputTokens: { total: 0, text: 0, reasoning: 0 },
        },
        warnings: [],
      };
    },
    doStream() {
      throw new Error('the scripted model does not stream');
    },
  };
}
