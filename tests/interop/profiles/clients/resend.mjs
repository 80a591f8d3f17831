import { Resend } from 'resend';
import { cached } from './common.mjs';

export const connect = cached((baseUrl, token) => new Resend(token, { baseUrl }));

function unwrap({ data, error }) {
  if (error) throw Object.assign(new Error(JSON.stringify(error)), { status: error.statusCode ?? error.status });
  return data;
}

export async function email(resend, { text, key }) {
  const message = { from: 'shop@example.test', to: 'ada@example.test', subject: 'Receipt', text };
  return { id: unwrap(await resend.emails.send(message, { idempotencyKey: key ?? undefined })).id };
}

export async function edit(resend, { text }) {
  unwrap(await resend.emails.update({ id: 'E1', scheduledAt: text }));
  return { id: text };
}
