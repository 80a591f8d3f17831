// The client of bench/fleet.py: keep-alive HTTPS writes, directly or through CONNECT. wrk has no proxy support.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';

/** @type {{port: number, target: string, ca: string, key: string, connections: number, seconds: number,
 *   isProxy: boolean, isTask: boolean}} With 0 seconds, each connection writes once and stays until stdin ends. */
const options = JSON.parse(process.argv[2] ?? '');
const secureContext = tls.createSecureContext({ ca: readFileSync(options.ca) });
const STALL_MS = options.seconds ? 5000 : 60000;
let writes = 0;

/** @returns {Promise<tls.TLSSocket>} */
async function connect() {
  const socket = net.connect({ host: '127.0.0.1', port: options.port, noDelay: true });
  if (options.isProxy) {
    const task = options.isTask ? `Counterfoil-Run-Task: ${randomUUID()}\r\n` : '';
    socket.write(`CONNECT ${options.target} HTTP/1.1\r\nHost: ${options.target}\r\n${task}` +
      `Proxy-Authorization: Basic ${btoa(`${randomUUID()}:${options.key}`)}\r\n\r\n`);
    const head = String((await once(socket, 'data'))[0]);
    if (!head.startsWith('HTTP/1.1 200')) throw new Error(head);
  }
  const secure = tls.connect({ socket, secureContext, servername: 'localhost' });
  await once(secure, 'secureConnect');
  return secure;
}

/** @returns {string} */
function request() {
  const id = randomUUID();
  const body = `{"project":"apollo","title":"Valve ${id} sticks"}`;
  return `POST /slow/tickets HTTP/1.1\r\nHost: ${options.target}\r\nContent-Type: application/json\r\n` +
    (options.isTask ? '' : `Idempotency-Key: ${id}\r\n`) +
    (options.isProxy ? '' : `Counterfoil-Key: ${options.key}\r\n`) + `Content-Length: ${body.length}\r\n\r\n${body}`;
}

/**
 * @param {tls.TLSSocket} socket
 * @param {number} until
 * @returns {Promise<void>}
 */
function writeUntil(socket, until) {
  let response = '';
  socket.on('close', () => { throw new Error(`closed after: ${response}`); });
  socket.setTimeout(STALL_MS, () => { throw new Error(`stalled after: ${response}`); });
  socket.write(request());
  return new Promise((resolve) => socket.on('data', (piece) => {
    response += piece;
    if (!response.startsWith('HTTP/1.1 201')) throw new Error(response);
    if (!response.endsWith(response.includes(': chunked\r\n') ? '\r\n0\r\n\r\n' : '}')) return;
    response = '';
    writes++;
    if (performance.now() < until) socket.write(request());
    else resolve();
  }));
}

const sockets = [];
while (sockets.length < options.connections) sockets.push(await connect());
const began = performance.now();
await Promise.all(sockets.map((socket) => writeUntil(socket, began + options.seconds * 1000)));
console.log(JSON.stringify({ writes, seconds: (performance.now() - began) / 1000 }));
await once(process.stdin.resume(), 'end');
process.exit(0);
