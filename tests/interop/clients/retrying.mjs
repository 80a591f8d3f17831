// Clients that retry when the server asks them to, each with one idempotency key for the whole write.
import { createHash } from 'node:crypto';

import { ApolloClient, gql, HttpLink, InMemoryCache } from '@apollo/client';
import { PersistedQueryLink } from '@apollo/client/link/persisted-queries';
import axios from 'axios';
import { chromium } from 'playwright-core';
import soap from 'soap';

export function connect(base) {
  return base;
}

export async function followWithFetch(base, key) {
  const response = await fetch(`${base}/items`, { method: 'POST', headers: { 'Idempotency-Key': key }, body: 'one' });
  return [response.status, await response.json()];
}

export async function followWithAxios(base, key) {
  const response = await axios.post(`${base}/items`, { n: 1 }, { headers: { 'Idempotency-Key': key } });
  return [response.status, response.data];
}

// The usual interceptor: after a 403, fetch a token and send the request once more.
export async function renewCsrf(base, key, isField) {
  const client = axios.create({ baseURL: base, headers: { 'Idempotency-Key': key } });
  const request = (token) => ({
    method: 'POST',
    url: '/csrf',
    data: new URLSearchParams(isField ? { n: 1, _csrf: token } : { n: 1 }),
    headers: isField ? {} : { 'X-CSRF-Token': token },
  });
  client.interceptors.response.use(null, async (error) => {
    if (error.status !== 403 || error.config.isRetry) throw error;
    return client({ ...request((await axios.get(`${base}/csrf`)).data), isRetry: true });
  });
  const response = await client(request('stale'));
  return [response.status, response.data];
}

export async function mutate(base, key) {
  const sha256 = (text) => createHash('sha256').update(text).digest('hex');
  const link = new PersistedQueryLink({ sha256 }).concat(new HttpLink({ uri: `${base}/graphql` }));
  const { data } = await new ApolloClient({ link, cache: new InMemoryCache() }).mutate({
    mutation: gql`mutation Pay($amount: Int!) { pay(amount: $amount) }`,
    variables: { amount: 5 },
    context: { headers: { 'Idempotency-Key': key } },
  });
  return data;
}

export async function callSoap(base, key, version, amount) {
  const endpoint = `${base}/soap${version}`;
  const client = await soap.createClientAsync(`${endpoint}?wsdl`, { endpoint, disableCache: true, forceSoap12Headers: version === 12 });
  client.addHttpHeader('Idempotency-Key', key);
  try {
    return (await client.payAsync({ amount }))[0];
  } catch (error) {
    return { status: error.response?.status, fault: error.root?.Envelope.Body.Fault };
  }
}

async function postInPage([url, key]) {
  try {
    const headers = { 'Idempotency-Key': key, 'Content-Type': 'application/json' };
    const response = await fetch(url, { method: 'POST', credentials: 'include', headers, body: '{}' });
    return { status: response.status, outcome: response.headers.get('Operation-Outcome'), body: await response.json() };
  } catch (error) {
    return error.message;
  }
}

// `writes` are [page URL, path, key]. Chromium can resolve no name, so it stays on loopback.
export async function postFromPages(base, writes) {
  const browser = await chromium.launch({
    executablePath: '/usr/bin/chromium',
    args: ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
  });
  try {
    const page = await browser.newPage();
    const results = [];
    for (const [url, path, key] of writes) {
      await page.goto(url);
      results.push(await page.evaluate(postInPage, [base + path, key]));
    }
    return results;
  } finally {
    await browser.close();
  }
}
