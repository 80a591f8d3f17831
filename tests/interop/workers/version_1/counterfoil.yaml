# examples/workers/counterfoil.yaml of release 0.6.0.

upstreams:
  default: {url: "http://127.0.0.1:9000"}

actions:
  payments.create: {route: POST /v1/payments}
  tickets.create: {route: POST /v1/tickets}
