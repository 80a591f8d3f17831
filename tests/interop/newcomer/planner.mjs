// The worker of planner.py on Node.js. Each request has a new connection.
import { createInterface } from 'node:readline';

const post = (url, headers, body) => fetch(url, { method: 'POST', headers: { ...headers, Connection: 'close' }, body });

for await (const job of createInterface({ input: process.stdin })) {
  const [url, title] = JSON.parse(job);
  const grant = await post(`${url}/oauth/token`, {}, 'grant_type=client_credentials');
  const headers = {
    Authorization: `Bearer ${(await grant.json()).access_token}`,
    Cookie: grant.headers.getSetCookie().map((cookie) => cookie.split(';')[0]).join('; '),
    'Content-Type': 'application/json',
  };
  const create = () => post(`${url}/api/v1/repos/alice/plans/milestones`, headers, JSON.stringify({ title }));
  const first = await create();
  console.log((first.ok ? first : await create()).status);
}
