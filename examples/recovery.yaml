# Payments to an upstream without idempotency keys, where some outcomes need an operator.
# See docs/guide/recovery.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/recovery.yaml

version: 2
undeclared: deny

upstreams:
  default: {url: "http://127.0.0.1:9000", timeout: 30s}

actions:
  payments.create:
    route: POST /v1/payments
    summary: "Charge {amount} to {customer_id} for {invoice_id}"
    retention: 30d
    fields:
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
      invoice_id: {type: string, required: true}
      customer_id: {type: string, required: true}

    unique: {by: [invoice_id], for: forever}
    succeeded_when: [{status: 201, at: /id}]
    # One payment per customer at a time.
    lock: {on: [customer_id], held: queue, scope: global}
    opens_budget: {id: response/id, amount: amount}
    response: {reference: /id}

    # This upstream can be searched only by invoice, and a payment can take ten minutes to appear.
    probe:
      get: "/v1/payments?invoice_id={invoice_id}"
      found: {status: 200, at: /data/0, as: 201}
      absent: {status: 200, empty: /data}
      values: 'INV-[0-9]+'
      settle: 10m

  # A payment can have several refunds, so each needs an idempotency key.
  refunds.create:
    route: POST /v1/refunds
    summary: "Refund {amount} of {payment_id}"
    retention: 30d
    fields:
      payment_id: {type: string, required: true}
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
    budget: {of: payment_id, amount: amount}
    response: {reference: /id}
