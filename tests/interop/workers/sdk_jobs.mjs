// Runs jobs with the SDK lines of docs/guide/workers.md, and prints their results. Usage: sdk_jobs.mjs HOST JOB...
import { Octokit } from '@octokit/rest';
import Stripe from 'stripe';
import { connect, task } from '../../../bindings/npm/index.js';

const [host, ...jobs] = process.argv.slice(2);
const { origin, hostname, port } = new URL(`http://${host}`);
const stripe = new Stripe('sk_test_1', {
  httpClient: Stripe.createFetchHttpClient(connect(fetch, host)), protocol: 'http', host: hostname, port, telemetry: false,
});
const octokit = new Octokit({ auth: 'ghp_1', request: { fetch: connect(fetch, host) }, baseUrl: origin });

for (const job of jobs) {
  await task(job, async () => {
    const refunds = await Promise.all(['ch_1', 'ch_2'].map((charge) => stripe.refunds.create({ charge })));
    const issue = await octokit.issues.create({ owner: 'acme', repo: 'web', title: 'Refunded' });
    console.log(...refunds.map((refund) => refund.id), issue.data.id);
  });
}
