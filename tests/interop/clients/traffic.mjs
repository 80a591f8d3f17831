// Clients of protocols other than JSON over HTTP. Each write takes the idempotency key to send.
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { createClient } from '@connectrpc/connect';
import { createGrpcWebTransport } from '@connectrpc/connect-node';
import { Ollama } from 'ollama';
import { Upload } from 'tus-js-client';
import WebSocket from 'ws';
import * as aws from './aws.mjs';
import { Orders } from './traffic_servers.mjs';

export function connect(url, credential) {
  return { url, credential };
}

export async function putStream({ url, credential }, key, parts) {
  const chunks = parts.map((part) => Buffer.from(part));
  const client = aws.connect(url, credential, 0);
  // Stands in for an authenticating proxy, as in driver.mjs.
  client.s3.middlewareStack.add((next) => (args) => {
    args.request.headers['x-account'] = credential.accessKeyId;
    return next(args);
  }, { step: 'build' });
  const { ETag } = await aws.putObject(client, key, {
    Bucket: 'bucket', Key: 'report.json', ContentType: 'application/json',
    Body: Readable.from(chunks), ContentLength: Buffer.concat(chunks).length,
  });
  return ETag;
}

// With `losesResponse`, the client does not learn that the upload was created, and retries.
export function upload({ url }, key, size, losesResponse) {
  let isLost = !losesResponse;
  return new Promise((resolve, reject) => {
    const task = new Upload(Buffer.alloc(size), {
      endpoint: `${url}/files`,
      chunkSize: 1000,
      retryDelays: [0],
      onBeforeRequest(request) {
        request.setHeader('Idempotency-Key', `${key}-${request.getMethod()}-${request.getHeader('Upload-Offset')}`);
      },
      onAfterResponse() {
        if (isLost) return;
        isLost = true;
        throw new Error('the response was lost');
      },
      onError: reject,
      onSuccess: () => resolve(task.url),
    });
    task.start();
  });
}

function orders(url) {
  return createClient(Orders, createGrpcWebTransport({ baseUrl: url, httpVersion: '1.1' }));
}

export async function createOrder({ url }, key, value) {
  return (await orders(url).create({ value }, { headers: { 'Idempotency-Key': key } })).value;
}

export async function* importOrders({ url }, key, value) {
  for await (const step of orders(url).import({ value }, { headers: { 'Idempotency-Key': key } })) yield step.value;
}

export async function* pull({ url }, key) {
  yield* await new Ollama({ host: url, headers: { 'Idempotency-Key': key } }).pull({ model: 'none', stream: true });
}

export async function chat({ url }, messages) {
  const socket = new WebSocket(`${url.replace('http', 'ws')}/chat`, ['chat.v1']);
  const replies = [];
  await once(socket, 'open');
  for (const message of messages) {
    socket.send(message);
    replies.push(String((await once(socket, 'message'))[0]));
  }
  socket.ping();
  await once(socket, 'pong');
  socket.close(4000, 'finished');
  const [code, reason] = await once(socket, 'close');
  return { protocol: socket.protocol, extensions: socket.extensions, replies, code, reason: String(reason) };
}
