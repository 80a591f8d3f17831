// Bills each customer with stripe-node's default settings, and prints their payments.
// Usage: billing.mjs URL CUSTOMERS SECOND_ITEM
import Stripe from 'stripe';

const [url, count, secondItem] = process.argv.slice(2);
const stripe = new Stripe(`sk_test_${process.env.API_TOKEN}`,
  { protocol: 'http', host: '127.0.0.1', port: new URL(url).port, telemetry: false });

async function invoice(customer) {
  const seat = { customer, amount: 900, currency: 'eur', description: 'Seat' };
  await stripe.invoiceItems.create(seat);
  await stripe.invoiceItems.create({ ...seat, description: secondItem });
  return stripe.invoices.pay((await stripe.invoices.create({ customer })).id);
}
const charge = (customer) => stripe.charges.create({ customer, amount: 1800, currency: 'eur' });
const intent = (customer) => stripe.paymentIntents.create({ customer, amount: 1800, currency: 'eur', confirm: true });

const payments = {};
for (let number = 0; number < Number(count); number++) {
  const { id } = await stripe.customers.create({ name: String(number) });
  try {
    payments[id] = (await [invoice, charge, intent][number % 3](id)).id;
  } catch (error) {
    if (error.type !== 'StripeCardError') throw error;
  }
}
console.log(JSON.stringify(payments));
