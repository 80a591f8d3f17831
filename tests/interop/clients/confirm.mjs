// Makes one kind of write through an SDK with its default retries, and prints what each call showed its caller.
// Usage: confirm.mjs GATEWAY SDK CALLS, where CALLS is JSON: [[attempt, text], ...]
import { once } from 'node:events';
import { createServer, request } from 'node:http';

/** @type {Record<string, (url: string, text: string) => Promise<unknown>>} */
const writes = {
  async anthropic(url, text) {
    const { default: Anthropic } = await import('@anthropic-ai/sdk');
    return new Anthropic({ baseURL: url, apiKey: 'fake' }).post('/v1/notes', { body: { text } });
  },
  async openai(url, text) {
    return (await import('./openai.mjs')).connect(url, 'fake', 2).conversations.create({ metadata: { text }, title: text });
  },
  async stripe(url, text) {
    return (await import('./stripe.mjs')).connect(url, 'sk_test_fake', 2).customers.create({ description: text });
  },
  async octokit(url, text) {
    return (await import('./octokit.mjs')).connect(url, 'fake', 2).request('POST /issues', { title: text });
  },
  async gitbeaker(url, text) {
    const { Gitlab } = await import('@gitbeaker/rest');
    return new Gitlab({ host: url, token: 'fake' }).Groups.create(text, 'path');
  },
  async grammy(url, text) {
    const { Api } = await import('grammy');
    return new Api('1:test', { apiRoot: url }).sendMessage(5, text);
  },
  async resend(url, text) {
    process.env.RESEND_BASE_URL = url;
    const { Resend } = await import('resend');
    const { error } = await new Resend('re_fake').emails.send({ from: 'a@a.test', to: 'b@a.test', subject: text, text: 'Hi' });
    if (error) throw error;
  },
  async jira(url, text) {
    const { createCloudClient } = await import('jira.js');
    const jira = createCloudClient({ host: url, auth: { type: 'bearer', token: 'fake' } });
    return jira.issues.createIssue({ fields: { summary: text } });
  },
};

const [gateway, sdk, calls] = process.argv.slice(2);
let attempt = '';
/** @type {number[]} */
let statuses = [];

// Names the task, as `run --task` would, and shows each request that the SDK makes.
const relay = createServer((incoming, outgoing) => {
  const headers = { ...incoming.headers, 'counterfoil-task': 'job', 'counterfoil-attempt': attempt };
  incoming.pipe(request(gateway + incoming.url, { method: incoming.method, headers }, (response) => {
    statuses.push(response.statusCode ?? 0);
    response.pipe(outgoing.writeHead(response.statusCode ?? 500, response.headers));
  }));
});
await once(relay.listen(0, '127.0.0.1'), 'listening');
const { port } = /** @type {import('node:net').AddressInfo} */ (relay.address());

const results = [];
for (const [number, text] of JSON.parse(calls)) {
  [attempt, statuses] = [`attempt-${number}`, []];
  const message = await writes[sdk](`http://127.0.0.1:${port}`, text).then(() => null, (error) => error.message);
  results.push({ message, statuses });
}
process.stdout.write(JSON.stringify(results), () => process.exit());
