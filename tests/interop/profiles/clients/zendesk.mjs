import sdk from 'node-zendesk';
import { keyHeader } from './common.mjs';

// The SDK takes headers only when a client is created.
export function connect(url, token) {
  return (key) => sdk.createClient({
    username: 'ada@example.test', token, endpointUri: `${url}/api/v2`, customHeaders: keyHeader(key),
  });
}

// After a response with Retry-After, the SDK returns its error instead of throwing it.
async function resultOf(call) {
  const { result } = await call;
  if (result instanceof Error) throw result;
  return result;
}

export async function ticket(client, { text, key }) {
  const fields = { subject: text, comment: { body: 'It is offline.' } };
  const result = await resultOf(client(key).tickets.create({ ticket: fields }));
  return { id: result.id, text: result.subject };
}

// The SDK drops the audit, which names the comment, so only the effects show it.
export async function comment(client, { text, key }) {
  await resultOf(client(key).tickets.update(1, { ticket: { comment: { body: text } } }));
  return {};
}

export async function editTicket(client, { text }) {
  return { id: (await resultOf(client().tickets.update(1, { ticket: { subject: text } }))).subject };
}

export async function editUser(client, { text }) {
  return { id: (await resultOf(client().users.update(1, { user: { notes: text } }))).notes };
}
