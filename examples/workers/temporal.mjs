// A task for each Temporal activity. Usage: temporal.mjs work | temporal.mjs submit INVOICE...
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { activityInfo } from '@temporalio/activity';
import { Client } from '@temporalio/client';
import { NativeConnection, Worker } from '@temporalio/worker';
import { task } from 'counterfoil';
import { payInstalment } from './billing.mjs';

const connection = await NativeConnection.connect({ address: process.env.TEMPORAL_ADDRESS ?? '127.0.0.1:7233' });
const taskQueue = 'billing';
const [command, ...invoices] = process.argv.slice(2);

/** @param {string} invoice */
function pay(invoice) {
  const { workflowExecution, activityId } = activityInfo();
  if (!workflowExecution) throw new Error('pay must be called by a workflow');
  return task(`${workflowExecution.runId}/${activityId}`, () => payInstalment(invoice));
}

if (command === 'work') {
  const worker = await Worker.create({ connection, taskQueue, activities: { pay }, maxConcurrentActivityTaskExecutions: 20 });
  await worker.run();
} else if (command === 'submit') {
  // This process runs the workflows, which send no requests, until they have finished.
  const workflowsPath = fileURLToPath(new URL('temporal-workflow.mjs', import.meta.url));
  const worker = await Worker.create({ connection, taskQueue, workflowsPath });
  const client = new Client({ connection });
  const payments = await worker.runUntil(Promise.all(invoices.map((invoice) =>
    client.workflow.execute('instalment', { taskQueue, workflowId: randomUUID(), args: [invoice] }))));
  console.log(JSON.stringify(payments));
} else {
  throw new Error('usage: temporal.mjs work | temporal.mjs submit INVOICE...');
}
await connection.close();
