// The BullMQ producer and worker of outage.py. It prints a line when the first job arrives, and saves each finished job's response.
import { writeFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { connect, task } from 'counterfoil';
import { bullmqRetries } from './retries.mjs';

const RETRIES = {
  short: { attempts: 7, backoff: { type: 'exponential', delay: 1000 } },
  example: bullmqRetries,
  steady: { attempts: 18, backoff: { type: 'fixed', delay: 30_000 } },
};
const JOBS_PER_SECOND = 6, TIMEOUT_MS = 10_000;

const { name, redis, host, jobs, retries, scale, results } = JSON.parse(process.argv[2]);
const { attempts, backoff } = RETRIES[retries];
const connection = { host: '127.0.0.1', port: redis }, taskFetch = connect(fetch, host);
const finished = {}, ended = new Set();

async function pay(invoice) {
  const response = await taskFetch(`http://${host}/v1/payments`, {
    method: 'POST',
    headers: { Authorization: 'Bearer bench', 'Content-Type': 'application/json' },
    body: JSON.stringify({ invoice_id: invoice, amount: 4900, currency: 'EUR' }),
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  const body = await response.text();
  if (!response.ok) throw new Error(`${response.status} ${body}`);
  return body;
}

const queue = new Queue(name, { connection, defaultJobOptions: { attempts, backoff: { ...backoff, delay: backoff.delay * scale } } });
const worker = new Worker(name, (job) => task(`${name}/${job.id}/${job.timestamp}`, () => pay(job.name)), { connection, concurrency: 20 });
worker.on('completed', (job, body) => {
  finished[job.name] = body;
  ended.add(job.name);
});
worker.on('failed', (job, error) => {
  console.error(new Date().toISOString(), job.name, job.attemptsMade, JSON.stringify(error.message));
  if (job.finishedOn) ended.add(job.name);
});
await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);

console.log('started');
await Promise.all(Array.from({ length: jobs }, async (_, number) => {
  await setTimeout(1000 * number / JOBS_PER_SECOND);
  await queue.add(`INV-${number}`, {});
}));
while (ended.size < jobs) await setTimeout(500);
writeFileSync(results, JSON.stringify(finished));
await Promise.all([queue.close(), worker.close()]);
