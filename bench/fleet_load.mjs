// The client of bench/fleet.py: keep-alive HTTPS writes, directly or through CONNECT. wrk has no proxy support.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import net from 'node:net';
import tls from 'node:tls';

/** @type {{port: number, target: string, ca: string, key: string, connections: number, seconds: number,
 *   writes: number, path: string, isProxy: boolean, isTask: boolean, isKeyed: boolean, task: string}}
 *   The load ends at either limit. */
const options = JSON.parse(process.argv[2] ?? '');
const secureContext = tls.createSecureContext({ ca: readFileSync(options.ca) });
const STALL_MS = 300000;
/** @type {number[]} */
const latencies = [];
let sent = 0;

/** @returns {Promise<tls.TLSSocket>} */
async function connect() {
  const socket = net.connect({ host: '127.0.0.1', port: options.port, noDelay: true });
  if (options.isProxy) {
    socket.write(`CONNECT ${options.target} HTTP/1.1\r\nHost: ${options.target}\r\n` +
      `Proxy-Authorization: Basic ${btoa(`${randomUUID()}:${options.key}`)}\r\n\r\n`);
    const head = String((await once(socket, 'data'))[0]);
    if (!head.startsWith('HTTP/1.1 200')) throw new Error(head);
  }
  const secure = tls.connect({ socket, secureContext, servername: 'localhost' });
  await once(secure, 'secureConnect');
  secure.on('close', () => { throw new Error('closed by the proxy'); });
  secure.setTimeout(STALL_MS, () => { throw new Error('stalled'); });
  return secure;
}

/** @returns {string} */
function request() {
  const body = `{"invoice_id":"${randomUUID()}","amount":4900,"currency":"EUR","memo":"Valves for tank two"}`;
  sent++;
  return `POST ${options.path} HTTP/1.1\r\nHost: ${options.target}\r\nContent-Type: application/json\r\n` +
    'Authorization: Bearer bench\r\n' +
    (options.isTask ? `Counterfoil-Task: ${randomUUID()}\r\nCounterfoil-Attempt: ${randomUUID()}\r\n` : '') +
    (options.task ? `Counterfoil-Task: ${options.task}\r\nCounterfoil-Attempt: 1\r\n` : '') +
    (options.isKeyed ? `Idempotency-Key: ${randomUUID()}\r\n` : '') +
    (options.isProxy ? '' : `Counterfoil-Key: ${options.key}\r\n`) + `Content-Length: ${body.length}\r\n\r\n${body}`;
}

/**
 * @param {tls.TLSSocket} socket
 * @param {number} until
 * @returns {Promise<void>}
 */
function writeUntil(socket, until) {
  let response = '';
  let sentAt = performance.now();
  socket.removeAllListeners('data');
  socket.write(request());
  return new Promise((resolve) => socket.on('data', (piece) => {
    response += piece;
    if (!response.startsWith('HTTP/1.1 201')) throw new Error(response);
    if (!response.endsWith(response.includes(': chunked\r\n') ? '\r\n0\r\n\r\n' : '}')) return;
    response = '';
    latencies.push(performance.now() - sentAt);
    sentAt = performance.now();
    if (sentAt < until && sent < options.writes) socket.write(request());
    else resolve();
  }));
}

const sockets = [];
while (sockets.length < options.connections) sockets.push(await connect());
await Promise.all(sockets.map((socket) => writeUntil(socket, 0)));
sent = latencies.length = 0;
console.log('warm');
await once(process.stdin, 'data');
const began = performance.now();
await Promise.all(sockets.map((socket) => writeUntil(socket, began + options.seconds * 1000)));
const seconds = (performance.now() - began) / 1000;
const p99 = latencies.sort((a, b) => a - b)[Math.floor(0.99 * sent)];
console.log(JSON.stringify({ writes: sent, effects: sent + sockets.length, seconds, p99 }));
await once(process.stdin.resume(), 'end');
process.exit(0);
