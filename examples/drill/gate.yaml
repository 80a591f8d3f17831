# The gateway that examples/drill/ticket-gate.yaml starts and kills, in front of the sandbox API.

version: 2
listen: 127.0.0.1:8080
admin: 127.0.0.1:8081
data: ./counterfoil-drill-data
upstreams:
  default: {url: "http://127.0.0.1:9000", timeout: 10s}
tokens: {retention: 5s, tombstones: 1h}
# The scenario's two bearer tokens are its two accounts.
accounts: {from: credential}
undeclared: deny
actions:
  payments.create:
    route: POST /v1/payments
  tickets.create:
    route: POST /v1/tickets
    fields:
      project: {type: string, required: true}
      title: {type: string, required: true}
    # After a lost response, search by title and idempotency key.
    probe:
      get: "/v1/tickets?title={title}&reference={token}"
      found: {status: 200, at: /data/0, as: 201}
      absent: {status: 200, empty: /data}
      settle: 300ms
      every: 200ms
