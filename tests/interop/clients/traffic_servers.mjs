// One loopback server for the clients in traffic.mjs: tus, gRPC-Web, NDJSON and WebSocket. It records its effects.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { create, createFileRegistry } from '@bufbuild/protobuf';
import { file_google_protobuf_wrappers as wrappers, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { Code, ConnectError } from '@connectrpc/connect';
import { connectNodeAdapter } from '@connectrpc/connect-node';
import { FileStore } from '@tus/file-store';
import { Server as TusServer } from '@tus/server';
import { WebSocketServer } from 'ws';

const text = { inputType: '.google.protobuf.StringValue', outputType: '.google.protobuf.StringValue' };
export const Orders = createFileRegistry(create(FileDescriptorProtoSchema, {
  name: 'orders.proto',
  syntax: 'proto3',
  dependency: ['google/protobuf/wrappers.proto'],
  service: [{ name: 'Orders', method: [{ name: 'Create', ...text }, { name: 'Import', ...text, serverStreaming: true }] }],
}), () => wrappers).getService('Orders');

const servers = new Map();

// A stream waits for `released` after its first message.
function grpcWeb(effects, released) {
  return connectNodeAdapter({
    routes: (router) => router.service(Orders, {
      create({ value }) {
        if (!value) throw new ConnectError('a name is required', Code.InvalidArgument);
        effects.push(value);
        return { value: `created ${value}` };
      },
      async* import({ value }) {
        effects.push(value);
        yield { value: 'started' };
        await released;
        if (value === 'too much') throw new ConnectError('disk full', Code.ResourceExhausted);
        yield { value: 'finished' };
      },
    }),
  });
}

async function ndjson(response, effects, released) {
  effects.push('pull');
  response.writeHead(200, { 'Content-Type': 'application/x-ndjson' });
  response.write('{"status":"pulling"}\n');
  await released;
  response.end('{"status":"success"}\n');
}

export function connect(url) {
  return servers.get(Number(new URL(url).port));
}

export async function start(_, directory) {
  const effects = [];
  const { promise: released, resolve } = Promise.withResolvers();
  const tus = new TusServer({ path: '/files', datastore: new FileStore({ directory }) });
  const grpc = grpcWeb(effects, released);
  const server = createServer((request, response) => {
    if (request.url.startsWith('/files')) return tus.handle(request, response);
    return request.url === '/api/pull' ? ndjson(response, effects, released) : grpc(request, response);
  });
  new WebSocketServer({ server, perMessageDeflate: true }).on('connection', (socket) => {
    socket.on('message', (message) => {
      effects.push(message.length);
      socket.send(String(message).toUpperCase());
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  servers.set(server.address().port, { server, effects, resolve });
  return server.address().port;
}

export function release({ resolve }) {
  resolve();
}

export function listEffects({ effects }) {
  return effects;
}

export function stop({ server }) {
  server.close();
  server.closeAllConnections();
}
