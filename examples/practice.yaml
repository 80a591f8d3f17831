# For the sandbox API: payments over 1000.00 require approval.
# It is a version 1 file, so that every write with an Idempotency-Key is protected without being
# declared. For a version 2 file to copy, see approvals.yaml and docs/guide/approvals.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/practice.yaml

# SDKs get an error for a write that has not executed yet; other clients get 202.
client_mode: auto

upstreams:
  default:
    url: "http://127.0.0.1:9000"

actions:
  payments.create:
    route: POST /v1/payments
    fields:
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
      invoice_id: {type: string, required: true}
    unique: {by: [invoice_id], for: forever, scope: global}
    approval:
      when: [{field: amount, over: 100000}]
      expires: 1h
      summary: "Pay {amount} for {invoice_id}"
      consequence: Charges the customer; a refund is a separate operation
      reversible: true
      class: payment
