import sdk from '@adyen/api-library';
import { agentFor, cached } from './common.mjs';

export const connect = cached((url, apiKey) => {
  const [test, live] = ['TEST', 'LIVE'].map((environment) => {
    const client = new sdk.Client({ apiKey, environment, liveEndpointUrlPrefix: 'shop' });
    client.httpClient.agent = agentFor(url);
    return new sdk.CheckoutAPI(client);
  });
  return { test, live };
});

async function pay(checkout, { text, key }) {
  const { pspReference, resultCode } = await checkout.PaymentsApi.payments({
    merchantAccount: 'Shop', reference: text, returnUrl: 'https://shop.example.test',
    amount: { value: 4900, currency: 'EUR' }, paymentMethod: { type: 'scheme', storedPaymentMethodId: '1' },
  }, key ? { idempotencyKey: key } : {});
  if (resultCode !== 'Authorised') throw new Error(resultCode);
  return { id: pspReference };
}

export const payment = ({ test }, values) => pay(test, values);
export const livePayment = ({ live }, values) => pay(live, values);

export async function edit({ test }, { text }) {
  return { id: (await test.PaymentLinksApi.updatePaymentLink('PL1', { status: text })).status };
}
