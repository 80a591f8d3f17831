// One write per profile and action, made with the API's SDK. Each returns the ID that the SDK reports.
// `key` is the SDK's own idempotency key, or null. SDKs keep their default retries, with short pauses.
import { agentFor } from './redirect.mjs';

export function connect(gateway, token) {
  return { gateway, token };
}

export async function stripe({ gateway, token }, key) {
  const { default: Stripe } = await import('stripe');
  const client = new Stripe(token, { protocol: 'http', host: '127.0.0.1', port: new URL(gateway).port, telemetry: false });
  return (await client.paymentIntents.create({ amount: 4900, currency: 'eur' }, key ? { idempotencyKey: key } : undefined)).id;
}

export async function adyen({ gateway, token }, key) {
  const { default: sdk } = await import('@adyen/api-library');
  const client = new sdk.Client({ apiKey: token, environment: 'TEST' });
  client.httpClient.agent = agentFor(gateway);
  const payment = {
    merchantAccount: 'Shop', reference: 'order-1', returnUrl: 'https://shop.example.test',
    amount: { value: 4900, currency: 'EUR' }, paymentMethod: { type: 'scheme', storedPaymentMethodId: '1' },
  };
  return (await new sdk.CheckoutAPI(client).PaymentsApi.payments(payment, key ? { idempotencyKey: key } : {})).pspReference;
}

export async function paypal({ gateway, token }, key) {
  const { Client, OrdersController } = await import('@paypal/paypal-server-sdk');
  const orders = new OrdersController(new Client({
    clientCredentialsAuthCredentials: { oAuthClientId: 'shop', oAuthClientSecret: token },
    httpClientOptions: { httpsAgent: agentFor(gateway) },
  }));
  const body = { intent: 'CAPTURE', purchaseUnits: [{ amount: { currencyCode: 'EUR', value: '49.00' } }] };
  return (await orders.createOrder({ body, paypalRequestId: key ?? undefined })).result.id;
}

export async function square({ gateway, token }, key) {
  const { SquareClient } = await import('square');
  const { payment } = await new SquareClient({ token, baseUrl: gateway }).payments.create({
    idempotencyKey: key, sourceId: 'cnon:card', amountMoney: { amount: 4900n, currency: 'USD' },
  });
  return payment.id;
}

export async function resend({ gateway, token }, key) {
  const { Resend } = await import('resend');
  const email = { from: 'shop@example.test', to: 'ada@example.test', subject: 'Receipt', text: 'Thank you.' };
  const { data, error } = await new Resend(token, { baseUrl: gateway }).emails.send(email, { idempotencyKey: key ?? undefined });
  if (error) throw new Error(JSON.stringify(error));
  return data.id;
}

export async function zendesk({ gateway, token }, key) {
  const { default: sdk } = await import('node-zendesk');
  const client = sdk.createClient({
    username: 'ada@example.test', token, endpointUri: `${gateway}/api/v2`, customHeaders: key ? { 'Idempotency-Key': key } : {},
  });
  return (await client.tickets.create({ ticket: { subject: 'Printer', comment: { body: 'It is offline.' } } })).result.id;
}

async function octokit({ gateway, token }) {
  const { Octokit } = await import('@octokit/rest');
  const silent = () => {};
  return new Octokit({ baseUrl: gateway, auth: token, log: { debug: silent, info: silent, warn: silent, error: silent } });
}

function keyHeader(key) {
  return key ? { 'Idempotency-Key': key } : {};
}

const repository = { owner: 'alice', repo: 'shop' };

export async function githubIssue(client, key) {
  return (await (await octokit(client)).issues.create({ ...repository, title: 'Pump leaks', headers: keyHeader(key) })).data.id;
}

export async function githubComment(client) {
  return (await (await octokit(client)).issues.createComment({ ...repository, issue_number: 1, body: 'Again.' })).data.id;
}

export async function githubPull(client, key) {
  const pull = { ...repository, title: 'Fix the pump', body: 'New seal.', head: 'fix', base: 'main', headers: keyHeader(key) };
  return (await (await octokit(client)).pulls.create(pull)).data.id;
}

async function gitea({ gateway, token }) {
  const { giteaApi } = await import('gitea-js');
  return giteaApi(gateway, { token }).repos;
}

export async function giteaIssue(client, key) {
  return (await (await gitea(client)).issueCreateIssue('alice', 'shop', { title: 'Pump leaks' }, { headers: keyHeader(key) })).data.id;
}

export async function giteaComment(client) {
  return (await (await gitea(client)).issueCreateComment('alice', 'shop', 1, { body: 'Again.' })).data.id;
}

async function gitlab({ gateway, token }) {
  const { Gitlab } = await import('@gitbeaker/rest');
  return new Gitlab({ host: gateway, token });
}

export async function gitlabIssue(client) {
  return (await (await gitlab(client)).Issues.create('alice/shop', 'Pump leaks', { description: 'At 09:00.' })).id;
}

export async function gitlabIssueNote(client) {
  return (await (await gitlab(client)).IssueNotes.create('alice/shop', 1, 'Again.')).id;
}

export async function gitlabMergeRequestNote(client) {
  return (await (await gitlab(client)).MergeRequestNotes.create('alice/shop', 1, 'Again.')).id;
}

export async function slack({ gateway, token }) {
  const { WebClient } = await import('@slack/web-api');
  const client = new WebClient(token, { slackApiUrl: `${gateway}/api/`, logLevel: 'error', retryConfig: { retries: 3, minTimeout: 10 } });
  return (await client.chat.postMessage({ channel: 'C1', text: 'Deployed; all is well & good.' })).ts;
}

export async function jira({ gateway, token }) {
  const { createCloudClient } = await import('jira.js');
  const client = createCloudClient({ host: gateway, auth: { type: 'basic', email: 'ada@example.test', apiToken: token } });
  return (await client.issues.createIssue({ fields: { summary: 'Pump leaks', project: { key: 'OPS' }, issuetype: { name: 'Bug' } } })).id;
}

async function linear({ gateway, token }) {
  const { LinearClient } = await import('@linear/sdk');
  return new LinearClient({ apiKey: token, apiUrl: `${gateway}/graphql` });
}

export async function linearIssue(client) {
  const payload = await (await linear(client)).createIssue({ teamId: 'ENG', title: 'Pump leaks' });
  return payload.success && payload.issueId;
}

export async function linearComment(client) {
  const payload = await (await linear(client)).createComment({ issueId: 'ENG-1', body: 'Again.' });
  return payload.success && payload.commentId;
}
