// The job of all three examples. It has no idempotency keys, and two instalments of an invoice are identical requests.
import { connect } from 'counterfoil';

const api = new URL(process.env.API_URL ?? 'http://127.0.0.1:8080');
const taskFetch = connect(fetch, api.host);

/** @type {(method: string, path: string, json?: object) => Promise<any>} */
async function call(method, path, json) {
  const headers = { Authorization: `Bearer ${process.env.API_KEY || 'sandbox-key'}`, 'Content-Type': 'application/json' };
  const response = await taskFetch(new URL(path, api), { method, headers, body: JSON.stringify(json) });
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`);
  return response.json();
}

/** @type {(invoice: string) => Promise<object>} */
export async function payInstalment(invoice) {
  const disputes = await call('GET', `/v1/tickets?project=disputes&title=${encodeURIComponent(invoice)}`);
  if (disputes.data.length) throw new Error(`${invoice} is disputed`);
  const payment = await call('POST', '/v1/payments', { invoice_id: invoice, amount: 4900, currency: 'EUR' });
  await call('POST', '/v1/tickets', { project: 'receipts', title: payment.id });
  return call('GET', `/v1/payments/${payment.id}`);
}
