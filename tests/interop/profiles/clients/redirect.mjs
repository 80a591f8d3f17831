// For SDKs with a fixed HTTPS URL: an agent that connects to the gateway instead, without TLS.
import { Agent } from 'node:https';
import { connect } from 'node:net';

export function agentFor(gateway) {
  const agent = new Agent();
  agent.createConnection = () => connect(new URL(gateway).port, '127.0.0.1');
  return agent;
}
