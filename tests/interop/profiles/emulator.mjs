// emulator.mjs SERVICE PORT: runs one stateful emulator of the npm package emulate on loopback.
import { createEmulator } from 'emulate';

const [service, port] = process.argv.slice(2);
await createEmulator({
  service,
  port: Number(port),
  seed: {
    tokens: { 'token-of-alice': { login: 'alice', scopes: ['repo'] } },
    github: { users: [{ login: 'alice' }], repos: [{ owner: 'alice', name: 'shop', auto_init: true }] },
  },
});
