// A task for each BullMQ job. Usage: bullmq.mjs work | bullmq.mjs submit INVOICE...
import { Queue, QueueEvents, Worker } from 'bullmq';
import { task } from 'counterfoil';
import { payInstalment } from './billing.mjs';
import { bullmqRetries } from './retries.mjs';

const connection = { host: '127.0.0.1', port: Number(process.env.REDIS_PORT ?? 6379) };
const [command, ...invoices] = process.argv.slice(2);

/** @param {import('bullmq').Job<{invoice: string}>} job */
function pay(job) {
  // BullMQ can reuse a job's ID, so add the queue and the creation time.
  return task(`${job.queueName}/${job.id}/${job.timestamp}`, () => payInstalment(job.data.invoice));
}

if (command === 'work') {
  // A dead worker's jobs are retried within seconds.
  new Worker('billing', pay, { connection, concurrency: 20, lockDuration: 2000, stalledInterval: 500, maxStalledCount: 20 });
} else if (command === 'submit') {
  const queue = new Queue('billing', { connection, defaultJobOptions: bullmqRetries }).setMaxListeners(0);
  const events = new QueueEvents('billing', { connection, lastEventId: '0' });
  const jobs = await queue.addBulk(invoices.map((invoice) => ({ name: 'pay', data: { invoice } })));
  console.log(JSON.stringify(await Promise.all(jobs.map((job) => job.waitUntilFinished(events)))));
  await Promise.all([queue.close(), events.close()]);
} else {
  throw new Error('usage: bullmq.mjs work | bullmq.mjs submit INVOICE...');
}
