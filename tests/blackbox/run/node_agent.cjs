// Evaluates each line of stdin as the body of an async function, and prints its result or error code as JSON.
'use strict';
const readline = require('readline');

// Resolves to the status.
function post(url, options = {}) {
  return new Promise((resolve, reject) => {
    const client = require(url.startsWith('https') ? 'https' : 'http');
    client.request(url, { method: 'POST', agent: new client.Agent(options) }, (response) => {
      response.resume().on('end', () => resolve(response.statusCode));
    }).on('error', reject).end('a');
  });
}

// Resolves to everything that the socket receives.
async function read(socket) {
  let text = '';
  for await (const piece of socket) text += piece;
  return text;
}

async function main() {
  const AsyncFunction = main.constructor;
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const result = await new AsyncFunction('require', 'post', 'read', 'input', JSON.parse(line).code)(
      require, post, read, JSON.parse(line).input,
    ).catch((error) => (error.cause || error).code || error.stack);
    console.log(JSON.stringify(result ?? null));
  }
}

main();
