# Upstream credentials stored by the gateway, so that clients never see them.
# See docs/guide/callers.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/credentials.yaml

version: 2
# Otherwise a client can make any write that a credential allows.
undeclared: deny

# Authenticate clients. Otherwise anyone who reaches the gateway can use the credentials below.
accounts: {from: key}

upstreams:
  # Sent as a bearer token.
  default: {url: http://127.0.0.1:9000, accounts: [acme], credential: service_key}

  # Sent in a custom header.
  metered:
    url: http://127.0.0.1:9000
    accounts: [acme]
    credential: {secret: metered_key, as: header, header: X-Api-Key}

  # OAuth 2.0 client credentials. The secret is the client secret.
  pay:
    url: http://127.0.0.1:9000
    accounts: [acme]
    credential:
      secret: pay_client
      oauth2:
        token_url: https://login.example.com/oauth/token
        client_id: counterfoil
        scope: payments.write

# The action has no `unique`, so each request needs an idempotency key.
actions:
  tickets.create:
    route: POST /v1/tickets
    fields:
      project: {type: string, required: true}
      title: {type: string, required: true}
