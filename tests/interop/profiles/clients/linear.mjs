import { LinearClient } from '@linear/sdk';
import { keyHeader } from './common.mjs';

// The SDK takes headers only when a client is created.
export function connect(url, apiKey) {
  return (key) => new LinearClient({ apiKey, apiUrl: `${url}/graphql`, headers: keyHeader(key) });
}

function succeeded(payload) {
  if (!payload.success) throw new Error('success is false');
  return payload;
}

export async function issue(linear, { text, key }) {
  const input = { teamId: 'ENG', title: 'Pump leaks', description: text };
  return { id: succeeded(await linear(key).createIssue(input)).issueId };
}

export async function comment(linear, { text }) {
  return { id: succeeded(await linear().createComment({ issueId: 'ENG-1', body: text })).commentId };
}

export async function commentList(linear) {
  const page = await linear().comments({ first: 100 });
  while (page.pageInfo.hasNextPage) await page.fetchNext();
  return page.nodes.map((each) => each.body);
}

export async function edit(linear, { text }) {
  succeeded(await linear().updateIssue('ENG-1', { title: text }));
  return { id: text };
}
