# The gateways of `make run-cluster`, which adds `store` and `master_key`. See docs/guide/postgresql.md.
version: 2
undeclared: deny

# The trial needs no API keys. Remove this line in production: with it, a renewed token is a new account.
accounts: {from: credential}
trusted_proxies: [127.0.0.1]

upstreams:
  default: {url: "http://127.0.0.1:9000"}

actions:
  tickets.create:
    route: POST /v1/tickets   # once for each idempotency key
  payments.create:
    route: POST /v1/payments
    unique: {by: [invoice_id]}
