// The durable peer: a Fastify proxy that deduplicates with node-idempotency on Redis.
//
//     node server.mjs ADDRESS UPSTREAM_URL REDIS_ADDRESS
import {Idempotency} from '@node-idempotency/core';
import {RedisStorageAdapter} from '@node-idempotency/storage-adapter-redis';
import Fastify from 'fastify';
import {Pool} from 'undici';

const [address, upstreamUrl, redisAddress] = process.argv.slice(2);
const storage = new RedisStorageAdapter({url: `redis://${redisAddress}`});
const idempotency = new Idempotency(storage, {enforceIdempotency: true});
const upstream = new Pool(upstreamUrl);
const app = Fastify();

async function forward({method, path, body}) {
	const response = await upstream.request({
		method, path, headers: {'content-type': 'application/json'}, body: JSON.stringify(body),
	});
	return {
		body: await response.body.text(),
		additional: {status: response.statusCode, location: response.headers.location},
	};
}

app.get('/readyz', async () => 'ready');
app.post('/*', async ({method, url, headers, body}, reply) => {
	const request = {method, path: url, headers, body};
	let response = await idempotency.onRequest(request);
	if (!response) {
		response = await forward(request);
		await idempotency.onResponse(request, response);
	}
	const {status, location} = response.additional;
	reply.code(status).type('application/json').header('location', location);
	return response.body;
});

await storage.connect();
const [host, port] = address.split(':');
await app.listen({host, port: Number(port), backlog: 4096});
