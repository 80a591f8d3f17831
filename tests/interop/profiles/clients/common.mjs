// Each other file here makes one API's writes with its SDK, for ../../driver.mjs. SDKs keep their default retries.
// A write takes { text, key } and returns { id }, with the text if the response has it. An edit's ID is the new value.
// The function WRITEList returns the texts of all items of that kind.
import { Agent } from 'node:https';
import { connect } from 'node:net';

// One client for each URL and token, as in a process that keeps running.
export function cached(create) {
  const clients = new Map();
  return (url, token) => {
    const name = `${url} ${token}`;
    if (!clients.has(name)) clients.set(name, create(url, token));
    return clients.get(name);
  };
}

// For SDKs with a fixed HTTPS URL: an agent that connects to `url` instead, without TLS.
export function agentFor(url) {
  const agent = new Agent();
  agent.createConnection = () => connect(new URL(url).port, '127.0.0.1');
  return agent;
}

export function keyHeader(key) {
  return key ? { 'Idempotency-Key': key } : {};
}
