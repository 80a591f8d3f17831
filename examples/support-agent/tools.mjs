// The agent's tools: four that use fetch, and GitLab's MCP server. All of them write to the mocks in apis.py.
import { fileURLToPath } from 'node:url';
import { z } from 'zod';

export const TIMEOUT_MS = Number(process.env.TOOL_TIMEOUT_MS ?? 5000); // longer than the file's tokens.max_wait
export const TURNS_MAX = 200;

export const httpTools = [
  httpTool('refund', 'Refund an order', 'http://127.0.0.1:9201/v1/refunds',
    { order_id: z.string(), amount: z.number(), reason: z.string() }),
  httpTool('post_message', 'Post a chat message', 'http://127.0.0.1:9202/v1/messages',
    { channel: z.string(), text: z.string() }),
  httpTool('send_email', 'Send an email', 'http://127.0.0.1:9203/v1/emails',
    { to: z.string(), subject: z.string(), body: z.string() }),
  httpTool('deploy', 'Deploy a service', 'http://127.0.0.1:9204/v1/deployments',
    { service: z.string(), note: z.string() }),
];

// The only change for Counterfoil: a local MCP server needs a wrapper. run, init and drill set this variable.
const wrapper = process.env.COUNTERFOIL_RUN ? ['counterfoil', 'mcp', '--name', 'gitlab', '--wrap', '--'] : [];
const server = fileURLToPath(import.meta.resolve('@modelcontextprotocol/server-gitlab/dist/index.js'));
const [command, ...args] = [...wrapper, process.execPath, server];

export const gitlabServer = {
  command,
  args,
  env: { GITLAB_API_URL: 'http://127.0.0.1:9205/api/v4', GITLAB_PERSONAL_ACCESS_TOKEN: 'mock-token' },
};

/**
 * @param {string} name
 * @param {string} description
 * @param {string} url
 * @param {z.ZodRawShape} fields
 */
function httpTool(name, description, url, fields) {
  /** @type {(input: unknown) => Promise<string>} */
  const execute = async (input) => {
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify(input),
      signal: AbortSignal.timeout(TIMEOUT_MS), // closes the connection, so the gateway sees the timeout
    });
    const body = await response.text();
    return response.ok ? body : `HTTP ${response.status}: ${messageOf(body)}`;
  };
  return { name, description, parameters: z.object(fields), execute };
}

/**
 * The gateway's message tells the model what to do. The rest of its error repeats that text for other clients.
 * @param {string} body
 * @returns {string}
 */
function messageOf(body) {
  try {
    return JSON.parse(body).message ?? body;
  } catch {
    return body;
  }
}
