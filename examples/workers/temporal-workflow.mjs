// The workflow of temporal.mjs. Only its activity knows about Counterfoil.
import { proxyActivities } from '@temporalio/workflow';

// A dead worker's activities are retried within seconds.
const { pay } = proxyActivities({ startToCloseTimeout: '4s', retry: { maximumInterval: '1s', maximumAttempts: 20 } });

/** @param {string} invoice */
export async function instalment(invoice) {
  return pay(invoice);
}
