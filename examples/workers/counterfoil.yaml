# Each job makes one payment and one ticket. See docs/guide/workers.md.
version: 2

upstreams:
  default: {url: "http://127.0.0.1:9000"}

actions:
  payments.create: {route: POST /v1/payments, unique: {per: task}}
  tickets.create: {route: POST /v1/tickets, unique: {per: task}}
