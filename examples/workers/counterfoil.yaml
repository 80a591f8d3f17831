# A job's task remembers the writes that are named here. See docs/guide/workers.md.

upstreams:
  default: {url: "http://127.0.0.1:9000"}

actions:
  payments.create: {route: POST /v1/payments}
  tickets.create: {route: POST /v1/tickets}
