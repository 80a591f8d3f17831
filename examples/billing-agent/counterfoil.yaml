version: 2

upstreams:
  default:
    url: "http://127.0.0.1:9100"
    same_user: true         # each start gets a new access token
    reads: [POST /oauth/token]
  mail: {url: "http://127.0.0.1:9101/mcp", same_user: true}
mcp_servers:
  mail: {upstream: mail}

actions:
  payments.create:
    route: POST /v1/payments
    unique: {by: [invoice_id], for: forever}
    may_differ: [memo]      # a model words each attempt differently
    succeeded_when: [{status: 201, at: /id}]
    probe:
      get: "/v1/payments?invoice_id={invoice_id}"
      found: {status: 200, at: /data/0, as: 201}
      absent: {status: 200, empty: /data}
      values: 'inv_[a-z0-9_]+'
      settle: 1s            # how long a payment can take to appear; a real API needs minutes
  receipts.send:
    tool: mail/send_receipt
    unique: {by: [invoice_id], for: forever}
    may_differ: [text]
  invoices.paid:
    route: POST /v1/invoices/{id}/paid
    natural: true           # a repeat is harmless
