# The gateway of compose.yaml. Declare each write of your own service here.
version: 2
undeclared: deny
data: /var/lib/counterfoil

upstreams:
  default: {url: "http://api:9000"}

actions:
  tickets.create:
    route: POST /v1/tickets   # once for each idempotency key
  payments.create:
    route: POST /v1/payments
    unique: {by: [invoice_id]}
