// An agent that files two issues, and tries each twice. Arguments: the library in agents.mjs, and the server's URL.
import * as libraries from './agents.mjs';

const [library, url] = process.argv.slice(2);
const agent = await libraries[library](url, { requestInit: { headers: { Authorization: 'Bearer static-token' } } });
const file = async (title) => /^Created issue \d/m.test(await agent.call('create_issue', { title }));

await agent.call('backlog', { title: 'any' });
for (const title of ['first', 'second']) {
  if (!await file(title) && !await file(title)) process.exit(1);
}
await agent.close();
process.exit(0); // the AI SDK leaves its tools' timers running
