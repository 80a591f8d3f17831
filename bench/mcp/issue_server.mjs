// node issue_server.mjs URL COUNT: a stdio MCP server that opens Gitea issues, once COUNT calls are open.
import { createInterface } from 'node:readline';

const [url, count] = process.argv.slice(2);
const tools = [{ name: 'create_issue', inputSchema: { type: 'object' } }];
const allOpen = Promise.withResolvers();
let open = 0;

async function createIssue({ owner, repo, ...issue }) {
  if (++open === Number(count)) allOpen.resolve();
  await allOpen.promise;
  const response = await fetch(`${url}/api/v1/repos/${owner}/${repo}/issues`,
    { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(issue) });
  return { content: [{ type: 'text', text: await response.text() }], isError: !response.ok };
}

createInterface({ input: process.stdin }).on('line', async (line) => {
  const { id, method, params } = JSON.parse(line);
  if (id === undefined) return;
  const result = method === 'tools/call' ? await createIssue(params.arguments) : { tools };
  process.stdout.write(`${JSON.stringify({ jsonrpc: '2.0', id, result })}\n`);
});
