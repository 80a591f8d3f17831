import { createCloudClient } from 'jira.js';
import { cached } from './common.mjs';

const cloudId = '11223344-a1b2-3b33-c444-def123456789';

export const connect = cached((host, token) => ({
  site: createCloudClient({ host, auth: { type: 'basic', email: 'ada@example.test', apiToken: token } }),
  oauth: createCloudClient({ host: `${host}/ex/jira/${cloudId}`, auth: { type: 'bearer', token } }),
}));

const issueIdOrKey = 'OPS-1';
const textOf = (body) => body.content?.[0].content[0].text ?? body;

async function createIssue(jira, summary) {
  const fields = { summary, project: { key: 'OPS' }, issuetype: { name: 'Bug' } };
  return { id: (await jira.issues.createIssue({ fields })).id };
}

export const issue = ({ site }, { text }) => createIssue(site, text);
export const oauthIssue = ({ oauth }, { text }) => createIssue(oauth, text);

export async function comment({ site }, { text }) {
  const body = { type: 'doc', version: 1, content: [{ type: 'paragraph', content: [{ type: 'text', text }] }] };
  const made = await site.issueComments.addComment({ issueIdOrKey, body });
  return { id: made.id, text: textOf(made.body) };
}

export async function commentList({ site }) {
  const texts = [];
  for (let total = 1; texts.length < total;) {
    const page = await site.issueComments.getComments({ issueIdOrKey, startAt: texts.length });
    texts.push(...page.comments.map((each) => textOf(each.body)));
    total = page.total;
  }
  return texts;
}

export async function edit({ site }, { text }) {
  await site.issues.editIssue({ issueIdOrKey, fields: { summary: text } });
  return { id: text };
}
