// Create one payment at STRIPE_URL. The SDK generates a new idempotency key for each call.
import Stripe from 'stripe';

const { hostname, port } = new URL(process.env.STRIPE_URL);
const stripe = new Stripe('sk_test_fake', {
  host: hostname, port, telemetry: false,
});
await stripe.paymentIntents.create({ amount: 5, currency: 'usd', description: process.env.NAME });
