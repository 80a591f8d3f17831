// The workflow of temporal.mjs. Only its activity knows about Counterfoil.
import { proxyActivities } from '@temporalio/workflow';
import { temporalRetries } from './retries.mjs';

// A dead worker's activities are retried within seconds.
const { pay } = proxyActivities({ startToCloseTimeout: '4s', retry: temporalRetries });

/** @param {string} invoice */
export async function instalment(invoice) {
  return pay(invoice);
}
