// driven.mjs vercel|openai: the example's agent, with a model that makes the calls on stdin and prints their results.
// A line with an `order` runs the example's own script instead. SIGUSR2 expires the current call's timeout.
import { createInterface } from 'node:readline';
import { TIMEOUT_MS, expireTimeout } from '../remote_mcp/timeouts.mjs';

async function* script() {
  console.log(process.pid);
  for await (const line of createInterface({ input: process.stdin })) {
    const call = JSON.parse(line);
    const result = call.order ? yield* recorded(handleOrder(call.order)) : yield call;
    await new Promise(setImmediate); // lets a client that timed out close its connection or cancel its call
    console.log(JSON.stringify(result));
  }
}

// Returns the lines that the script printed, and the results that it got from each tool.
async function* recorded(calls) {
  const { log } = console;
  const lines = [];
  const results = {};
  console.log = (line) => lines.push(line);
  for (let next = await calls.next(); !next.done;) {
    const result = yield next.value;
    (results[next.value.name] ??= []).push(result);
    next = await calls.next(result);
  }
  console.log = log;
  return { lines, results };
}

process.env.TOOL_TIMEOUT_MS = TIMEOUT_MS;
process.on('SIGUSR2', expireTimeout);
const { handleOrder } = await import(`${process.cwd()}/script.mjs`);
const { runAgent } = await import(`${process.cwd()}/${process.argv[2]}.mjs`);
await runAgent('Help the customer', script());
process.exit();
