// Lets a test call functions of this process, with JSON-RPC requests on stdin.
import { createInterface } from 'node:readline';

export async function serveCommands(commands) {
  for await (const line of createInterface({ input: process.stdin })) {
    const { id, method, params } = JSON.parse(line);
    Promise.resolve(params).then(commands[method]).catch((error) => ({ thrown: error.message }))
      .then((result = null) => console.log(JSON.stringify({ id, result })));
  }
  process.exit();
}
