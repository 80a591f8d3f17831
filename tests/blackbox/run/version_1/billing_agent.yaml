# examples/billing-agent/counterfoil.yaml of release 0.6.0.
undeclared: record          # every other write is sent as it would be without the gateway
accounts: {from: project}   # every run is the same caller, whatever its access token

upstreams:
  default:
    url: "http://127.0.0.1:9100"
    hosts: ["127.0.0.1:9100"]
    edits: ["POST /v1/invoices/{id}/paid"]   # a repeat is harmless
  mail: {url: "http://127.0.0.1:9101/mcp", hosts: ["127.0.0.1:9101"]}
mcp_servers:
  mail: {upstream: mail}

actions:
  payments.create:
    route: POST /v1/payments
    fields: {invoice_id: {type: string, required: true}}
    unknown_fields: keep
    unique: {by: [invoice_id], for: forever}
    probe:
      get: "/v1/payments?invoice_id={invoice_id}"
      found: {status: 200, at: /data/0, as: 201}
      absent: {status: 200, empty: /data}
      settle: 1s            # how long a payment can take to appear; a real API needs minutes
  receipts.send:
    tool: mail/send_receipt
    fields: {invoice_id: {type: string, required: true}}
    unknown_fields: keep
    unique: {by: [invoice_id], for: forever}
