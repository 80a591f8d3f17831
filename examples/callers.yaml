# Client authentication with API keys issued by the gateway.
# See docs/guide/callers.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/callers.yaml

version: 2
undeclared: deny

upstreams:
  default: {url: http://127.0.0.1:9000}
accounts: {from: key}
# For JWTs, replace that line with:
#accounts:
#  from: jwt
#  jwt:
#    jwks: https://id.example.com/.well-known/jwks.json   # or a file
#    issuer: https://id.example.com
#    audience: counterfoil
#    account_claim: org_id                                # or a JSON pointer such as /tenant/id

# These actions have no `unique`, so each request needs an idempotency key.
actions:
  tickets.create:
    route: POST /v1/tickets
    fields:
      project: {type: string, required: true}
      title: {type: string, required: true}
  payments.create:
    route: POST /v1/payments
    fields:
      amount: {type: money, currency: currency, unit: minor, required: true}
      currency: {type: string, required: true}
