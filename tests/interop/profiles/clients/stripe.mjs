import Stripe from 'stripe';
import { cached } from './common.mjs';

export const connect = cached((url, token) =>
  new Stripe(token, { protocol: 'http', host: '127.0.0.1', port: new URL(url).port, telemetry: false }));

export async function payment(stripe, { text, key }) {
  const intent = { amount: 4900, currency: 'eur', description: text };
  const { id, description } = await stripe.paymentIntents.create(intent, key ? { idempotencyKey: key } : undefined);
  return { id, text: description };
}

export async function edit(stripe, { text }) {
  return { id: (await stripe.customers.update('cus_1', { name: text })).name };
}

export async function deleteCoupon(stripe) {
  return { id: (await stripe.coupons.del('SUMMER')).id };
}

export async function createCoupon(stripe, { text }) {
  return { id: (await stripe.coupons.create({ id: 'SUMMER', name: text, percent_off: 20 })).id };
}
