import { SquareClient } from 'square';
import { cached } from './common.mjs';

export const connect = cached((baseUrl, token) => new SquareClient({ token, baseUrl }));

const amountMoney = { amount: 4900n, currency: 'USD' };

export async function payment(square, { text, key }) {
  const made = await square.payments.create({ idempotencyKey: key, sourceId: 'cnon:card', amountMoney, note: text });
  return { id: made.payment.id, text: made.payment.note };
}

export async function refund(square, { text, key }) {
  const made = await square.refunds.refundPayment({ idempotencyKey: key, paymentId: 'P1', amountMoney, reason: text });
  return { id: made.refund.id, text: made.refund.reason };
}

export async function edit(square, { text }) {
  return { id: (await square.customers.update({ customerId: 'C1', note: text })).customer.note };
}

export async function references(square) {
  return (await square.payments.list()).data.map((each) => each.referenceId ?? null);
}
