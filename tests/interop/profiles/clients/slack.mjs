import { WebClient } from '@slack/web-api';
import { cached } from './common.mjs';

// By default the SDK retries ten times in half an hour.
export const connect = cached((url, token) =>
  new WebClient(token, { slackApiUrl: `${url}/api/`, logLevel: 'error', retryConfig: { retries: 3, minTimeout: 10 } }));

const channel = 'C1';
const parent = '1700000000.000100';

const posting = (more) => async (slack, { text }) => {
  const { ts, message } = await slack.chat.postMessage({ channel, text, ...more });
  return { id: ts, text: message.text };
};

export const message = posting({});
export const reply = posting({ thread_ts: parent });
export const messageWithMetadata = posting({ metadata: { event_type: 'deployed', event_payload: { version: 7 } } });

async function read(slack, list, field, more) {
  const messages = [];
  for await (const page of slack.paginate(`conversations.${list}`, { channel, limit: 100, ...more })) {
    messages.push(...page.messages);
  }
  return messages.map((each) => each[field] ?? null);
}

export const messageList = (slack) => read(slack, 'history', 'text');
export const replyList = (slack) => read(slack, 'replies', 'text', { ts: parent });
export const metadata = (slack) => read(slack, 'history', 'metadata', { include_all_metadata: true });

export async function edit(slack, { text }) {
  return { id: (await slack.chat.update({ channel, ts: parent, text })).text };
}
