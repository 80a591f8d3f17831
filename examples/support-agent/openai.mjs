// The agent on the OpenAI Agents SDK, with that SDK's MCP client.
import { randomUUID } from 'node:crypto';
import { Agent, MCPServerStdio, Usage, run, setTracingDisabled, tool } from '@openai/agents';
import { assistantMessage, functionCall } from '@openai/agents/testing';
import { textOf } from './script.mjs';
import { TIMEOUT_MS, TURNS_MAX, gitlabServer, httpTools } from './tools.mjs';

setTracingDisabled(true); // otherwise the SDK uploads traces to OpenAI

/**
 * @param {string} prompt
 * @param {import('./script.mjs').Script} script
 * @returns {Promise<void>}
 */
export async function runAgent(prompt, script) {
  const gitlab = new MCPServerStdio({
    ...gitlabServer, name: 'gitlab', timeout: TIMEOUT_MS, clientSessionTimeoutSeconds: 60, cacheToolsList: true,
  });
  await gitlab.connect();
  try {
    const tools = httpTools.map((definition) => tool(definition));
    const agent = new Agent({ name: 'support', model: scriptedModel(script), tools, mcpServers: [gitlab] });
    await run(agent, prompt, { maxTurns: TURNS_MAX });
  } finally {
    await gitlab.close();
  }
}

/**
 * @param {import('./script.mjs').Script} script
 * @returns {import('@openai/agents').Model}
 */
function scriptedModel(script) {
  return {
    async getResponse({ input }) {
      const { value: call } = await script.next(textOf(input.at(-1)));
      const item = call ? functionCall(call.name, call.input, { callId: randomUUID() }) : assistantMessage('Done');
      return { usage: new Usage(), output: [item] };
    },
    getStreamedResponse() {
      throw new Error('the scripted model does not stream');
    },
  };
}
