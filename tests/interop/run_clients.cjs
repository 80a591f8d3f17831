// The clients of test_run_node.py. `load` is require() or import(), so each runs as CommonJS and as an ES module.
// A client takes a URL, a timeout and optionally its own roots, and posts once.
'use strict';

const body = { title: 'a' };

async function viaAxios(load, name, url, timeout, ca) {
  const [axios, { Agent }] = await Promise.all([load(name), load('node:https')]);
  await (axios.default ?? axios).post(url, body, { timeout, httpsAgent: ca && new Agent({ ca }) })
    .catch(async (error) => {
      // axios 1.7 reports a timeout shortly before it closes the socket. A response in between counts as delivered.
      const socket = error.request?._currentRequest?.socket;
      if (socket && !socket.destroyed) await new Promise((resolve) => socket.on('close', resolve));
      throw error;
    });
}

function check(status) {
  if (status >= 300) throw new Error(`status ${status}`);
}

const clients = {
  async fetch(load, url, timeout) {
    const response = await fetch(url, { method: 'POST', body: 'a', signal: AbortSignal.timeout(timeout) });
    await response.text();
    check(response.status);
  },

  async https(load, url, timeout, ca) {
    const { Agent, request } = await load(url.startsWith('https') ? 'node:https' : 'node:http');
    check(await new Promise((resolve, reject) => {
      const call = request(url, { method: 'POST', agent: new Agent({ ca }), timeout }, (response) => {
        response.resume().on('end', () => resolve(response.statusCode));
      });
      call.on('timeout', () => call.destroy()).on('error', reject).end('a');
    }));
  },

  async undici(load, url, timeout, ca) {
    const { Agent, request } = await load('undici');
    const dispatcher = new Agent({ connect: { ca }, headersTimeout: timeout });
    const response = await request(url, { method: 'POST', body: 'a', dispatcher });
    await response.body.text();
    check(response.statusCode);
  },

  async got(load, url, timeout, ca) {
    const { default: got } = await import('got'); // it has no CommonJS build
    await got.post(url, { json: body, timeout: { request: timeout }, https: { certificateAuthority: ca } });
  },

  'axios-1.7': (load, ...rest) => viaAxios(load, 'axios-1.7', ...rest),
  axios: (load, ...rest) => viaAxios(load, 'axios', ...rest),

  async stripe(load, url, timeout) {
    const Stripe = await load('stripe');
    const { hostname, port, protocol } = new URL(url);
    await new (Stripe.default ?? Stripe)('sk_test_fake', {
      host: hostname, port, protocol: protocol.slice(0, -1), timeout, maxNetworkRetries: 0, telemetry: false,
    }).customers.create({ name: 'a' });
  },

  async adyen(load, url, timeout, ca) {
    const adyen = await load('@adyen/api-library');
    const { Client, CheckoutAPI, HttpURLConnectionClient } = adyen.default ?? adyen;
    const client = new Client({ apiKey: 'fake', environment: 'TEST', connectionTimeoutMillis: timeout },
      new HttpURLConnectionClient({ ca }));
    const api = new CheckoutAPI(client).PaymentsApi;
    api.baseUrl = url;
    await api.payments({ amount: { currency: 'EUR', value: 5 }, reference: 'a' });
  },

  async slack(load, url, timeout) {
    const { WebClient } = await load('@slack/web-api');
    await new WebClient('xoxb-fake', { slackApiUrl: `${url}/`, timeout, retryConfig: { retries: 0 }, logLevel: 'error' })
      .chat.postMessage({ channel: 'C1', text: 'a' });
  },

  async octokit(load, url, timeout) {
    const { Octokit } = await import('@octokit/rest'); // it has no CommonJS build
    const log = { debug() {}, info() {}, warn() {}, error() {} };
    await new Octokit({ auth: 'fake', baseUrl: url, log }).issues
      .create({ owner: 'o', repo: 'r', ...body, request: { signal: AbortSignal.timeout(timeout) } });
  },
};

const SHORT_MS = 400, LONG_MS = 25000;

async function outcome(promise) {
  return promise.then(() => 'ok', (error) => error.cause?.code ?? error.code ?? error.message);
}

// False if the request that timed out does not reach its server.
async function release(plan, url) {
  for (let tries = 0; tries < 50; tries++) {
    if ((await fetch(`${plan.control}/release?${new URL(url).port}`)).ok) return true;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  return false;
}

// The first attempt times out. On a busy machine that may happen before it is sent, so it then gets longer.
async function retry(client, load, plan, url) {
  for (let timeout = SHORT_MS; timeout < LONG_MS; timeout *= 2) {
    if (await outcome(client(load, url, timeout, plan.ca)) === 'ok') return 'did not time out';
    if (await release(plan, url)) break;
  }
  return outcome(client(load, url, LONG_MS, plan.ca));
}

// Prints, for each client, how its retry to the named host ended, and then its request to each other URL.
async function main(load) {
  const plan = JSON.parse(process.env.PLAN);
  const others = {}, results = {};

  for (const [name, client] of Object.entries(clients)) {
    others[name] = await Promise.all(plan.others.map((url) => outcome(client(load, url, LONG_MS, plan.otherCa))));
  }
  await Promise.all(Object.entries(clients).map(async ([name, client]) => {
    results[name] = [await retry(client, load, plan, plan.named[name]), ...others[name]];
  }));
  process.stdout.write(JSON.stringify(results), () => process.exit());
}

module.exports = { viaRequire: () => main(require), viaImport: () => main((name) => import(name)) };
