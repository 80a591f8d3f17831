import { Client, OrdersController, PaymentsController } from '@paypal/paypal-server-sdk';
import { agentFor, cached } from './common.mjs';

export const connect = cached((url, token) => new Client({
  clientCredentialsAuthCredentials: { oAuthClientId: token.split('-')[0], oAuthClientSecret: 'secret' },
  httpClientOptions: { httpsAgent: agentFor(url) },
}));

const amount = { currencyCode: 'EUR', value: '49.00' };

export async function order(client, { text, key }) {
  const body = { intent: 'CAPTURE', purchaseUnits: [{ amount, description: text }] };
  const { result } = await new OrdersController(client).createOrder({ body, paypalRequestId: key ?? undefined });
  return { id: result.id };
}

export async function capture(client, { text, key }) {
  const request = { authorizationId: 'A1', paypalRequestId: key, body: { amount, noteToPayer: text } };
  const { result } = await new PaymentsController(client).captureAuthorizedPayment(request);
  if (result.status !== 'COMPLETED') throw new Error(result.status);
  return { id: result.id };
}

export async function refund(client, { text, key }) {
  const request = { captureId: 'C1', paypalRequestId: key, body: { amount, noteToPayer: text } };
  return { id: (await new PaymentsController(client).refundCapturedPayment(request)).result.id };
}

// The SDK has no controller for payouts, so this uses its request builder, with its authentication.
export async function payout(client, { text, key }) {
  const request = client.getRequestBuilderFactory()('POST', '/v1/payments/payouts');
  request.header('PayPal-Request-Id', key);
  request.json({
    sender_batch_header: { email_subject: text },
    items: [{ recipient_type: 'EMAIL', receiver: 'ada@example.test', amount: { currency: 'EUR', value: '49.00' } }],
  });
  request.authenticate([{ oauth2: true }]);
  return { id: JSON.parse((await request.callAsText()).result).batch_header.payout_batch_id };
}

export async function edit(client, { text }) {
  const body = [{ op: 'replace', path: "/purchase_units/@reference_id=='default'/description", value: text }];
  await new OrdersController(client).patchOrder({ id: 'O1', body });
  return { id: text };
}
