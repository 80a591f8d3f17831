// Usage: mcp_driver.mjs CLIENT
// Runs one MCP client or framework under the control of JSON-RPC requests on stdin.
// A call returns the text that a model would see, whether the tool succeeded or not.
import { createInterface } from 'node:readline';

const INFO = { name: 'interop', version: '1' };

function textOf(value) {
  if (typeof value === 'string') return value;
  return Array.isArray(value) ? value.map(textOf).join('\n') : textOf(value.text ?? value.content);
}

// Each takes {command, args} or {url}, and returns the object to close and a function that calls a tool.
const CLIENTS = {
  async 'sdk-v1'(server) {
    const { Client } = await import('@modelcontextprotocol/sdk/client/index.js');
    const { StdioClientTransport } = await import('@modelcontextprotocol/sdk/client/stdio.js');
    const { StreamableHTTPClientTransport: Http } = await import('@modelcontextprotocol/sdk/client/streamableHttp.js');
    const client = new Client(INFO);
    await client.connect(server.url ? new Http(new URL(server.url)) : new StdioClientTransport(server));
    await client.listTools();
    return [client, (name, input, signal) => client.callTool({ name, arguments: input }, undefined, { signal })];
  },

  async 'sdk-v2'(server) {
    const { Client, StreamableHTTPClientTransport: Http } = await import('@modelcontextprotocol/client');
    const { StdioClientTransport } = await import('@modelcontextprotocol/client/stdio');
    const client = new Client(INFO, { versionNegotiation: { mode: 'auto' } });
    await client.connect(server.url ? new Http(new URL(server.url)) : new StdioClientTransport(server));
    await client.listTools();
    return [client, (name, input, signal) => client.callTool({ name, arguments: input }, { signal })];
  },

  async 'ai-sdk'(server) {
    const { createMCPClient } = await import('@ai-sdk/mcp');
    const { Experimental_StdioMCPTransport: Stdio } = await import('@ai-sdk/mcp/mcp-stdio');
    const client = await createMCPClient({ transport: server.url ? { type: 'http', ...server } : new Stdio(server) });
    const tools = await client.tools();
    return [client, (name, input, abortSignal) => tools[name].execute(input, { abortSignal })];
  },

  async langchain(server) {
    const { MCPAdapter } = await import('@langchain/mcp-adapters');
    const adapter = new MCPAdapter({ servers: { files: server } });
    const tools = await adapter.listTools();
    return [adapter, (name, args, signal) => tools.find((tool) => tool.name.endsWith(name))
      .invoke({ type: 'tool_call', id: 'call', name, args }, { signal })];
  },

  async 'openai-agents'(server) {
    const agents = await import('@openai/agents');
    agents.setTracingDisabled(true);
    const Server = server.url ? agents.MCPServerStreamableHttp : agents.MCPServerStdio;
    const client = new Server({ ...server, clientSessionTimeoutSeconds: 120 });
    await client.connect();
    const tools = (await client.listTools()).map((tool) => agents.mcpToFunctionTool(tool, client, true));
    // In strict mode a model must supply every argument, so it sends null for the gateway's optional ones.
    const unused = (tool) => Object.fromEntries(Object.keys(tool.parameters.properties ?? {})
      .filter((name) => name.startsWith('counterfoil_')).map((name) => [name, null]));
    return [client, (name, input, signal) => {
      const tool = tools.find((each) => each.name === name);
      return tool.invoke(new agents.RunContext(), JSON.stringify({ ...unused(tool), ...input }), { signal });
    }];
  },
};

let connection, callTool, controller;
const METHODS = {
  async open(server) {
    [connection, callTool] = await CLIENTS[process.argv[2]](server);
  },
  async 'tools/call'(params) {
    controller = new AbortController();
    return textOf(await callTool(params.name, params.arguments, controller.signal));
  },
  async abort() {
    controller.abort();
  },
  async close() {
    await connection.close();
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const { id, method, params } = JSON.parse(line);
  METHODS[method](params).catch((error) => ({ thrown: error.stack }))
    .then((result = null) => console.log(JSON.stringify({ id, result })));
}
