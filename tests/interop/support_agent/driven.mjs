// driven.mjs vercel|openai: the example's agent, with a model that makes the calls on stdin and prints their results.
// SIGUSR2 expires the client's own timeout of the current call.
import { createInterface } from 'node:readline';
import { TIMEOUT_MS, expireTimeout } from '../remote_mcp/timeouts.mjs';

async function* script() {
  console.log(process.pid);
  for await (const line of createInterface({ input: process.stdin })) {
    const result = yield JSON.parse(line);
    await new Promise(setImmediate); // lets a client that timed out close its connection or cancel its call
    console.log(JSON.stringify(result));
  }
}

process.env.TOOL_TIMEOUT_MS = TIMEOUT_MS;
process.on('SIGUSR2', expireTimeout);
const { runAgent } = await import(`${process.cwd()}/${process.argv[2]}.mjs`);
await runAgent('Help the customer', script());
process.exit();
