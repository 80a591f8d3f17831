// The SDK's authorization server, with a user who always consents.
import { randomUUID } from 'node:crypto';

import { InvalidTokenError } from '@modelcontextprotocol/sdk/server/auth/errors.js';
import { requireBearerAuth } from '@modelcontextprotocol/sdk/server/auth/middleware/bearerAuth.js';
import { mcpAuthRouter } from '@modelcontextprotocol/sdk/server/auth/router.js';

// Requires one of `tokens` at `url`. Each grant adds a token, and appends its type to `grants`.
export function requireToken(app, url, tokens, grants, issuer = url.origin) {
  const clients = new Map();
  const challenges = new Map();

  function grant(type) {
    const token = randomUUID();
    tokens.add(token);
    grants.push(type);
    return { access_token: token, token_type: 'bearer', expires_in: 3600, refresh_token: randomUUID() };
  }

  const provider = {
    clientsStore: {
      getClient: (id) => clients.get(id),
      registerClient: (client) => clients.set(client.client_id, client) && client,
    },
    authorize(client, params, response) {
      const code = randomUUID();
      challenges.set(code, params.codeChallenge);
      response.redirect(`${params.redirectUri}?${new URLSearchParams({ code, state: params.state })}`);
    },
    challengeForAuthorizationCode: (client, code) => challenges.get(code),
    exchangeAuthorizationCode: () => grant('code'),
    exchangeRefreshToken: () => grant('refresh'),
    verifyAccessToken(token) {
      if (!tokens.has(token)) throw new InvalidTokenError('expired');
      return { token, scopes: [], expiresAt: Date.now() / 1000 + 3600 };
    },
  };
  const resourceMetadataUrl = `${url.origin}/.well-known/oauth-protected-resource${url.pathname}`;
  app.use(mcpAuthRouter({ provider, issuerUrl: new URL(issuer), resourceServerUrl: url }));
  app.use(url.pathname, requireBearerAuth({ verifier: provider, resourceMetadataUrl }));
}
