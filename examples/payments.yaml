# Each invoice is paid once, and refunds never exceed the payment.
# See examples/payments.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/payments.yaml

# The tutorial uses no credentials, so `config check` warns that budgets are per account.
# In production, use accounts that survive credential rotation:
# accounts: {from: key}

upstreams:
  default:
    url: "http://127.0.0.1:9000"
    timeout: 30s
    # Set this only if the upstream guarantees to deduplicate by this header. The sandbox does
    # once `honour_keys` is enabled.
    downstream_key: Idempotency-Key
    downstream_key_for: 24h

actions:
  payments.create:
    route: POST /v1/payments
    summary: "Pay {amount} for {invoice_id}"
    retention: 30d
    fields:
      # In minor units, 4900 is 49.00 USD or 4900 JPY.
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
      invoice_id: {type: string, required: true, pattern: "^INV-[0-9]+$"}
      description: {type: string, secret: true, max_length: 500}

    # A failed payment releases the invoice.
    unique: {by: [invoice_id], for: forever, scope: global}

    # This upstream reports a decline in a 200 response.
    failed_when: [{at: /status, is: failed}]
    response: {reference: /id}

    # The amount paid becomes the refund budget, under the payment ID.
    opens_budget: {id: response/id, amount: amount}

    # After a lost response, search by the upstream idempotency key.
    probe:
      get: "/v1/payments?reference={downstream_key}"
      found: {status: 200, at: /data/0, as: 201}
      absent: {status: 200, empty: /data}
      # Short for the sandbox. In production, exceed the upstream's processing time and search lag.
      settle: 3s
      every: 1s

  refunds.create:
    route: POST /v1/refunds
    summary: "Refund {amount} of {payment_id}"
    retention: 30d
    fields:
      payment_id: {type: string, required: true}
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
    failed_when: [{at: /status, is: failed}]
    response: {reference: /id}

    # Pending and unknown refunds count too. Payments made outside the gateway have no budget.
    budget: {of: payment_id, amount: amount, if_unknown: refuse}

    probe:
      get: "/v1/refunds?reference={downstream_key}"
      found: {status: 200, at: /data/0, as: 201}
      absent: {status: 200, empty: /data}
      settle: 3s
      every: 1s

  # Two-step payments: authorise an amount, then capture it.
  payment_intents.create:
    route: POST /v1/payment_intents
    summary: "Authorise {amount} for {order_id}"
    fields:
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
      order_id: {type: string, required: true}
    unique: {by: [order_id], for: forever, scope: global}
    failed_when: [{at: /status, is: failed}]
    response: {reference: /id}

  payment_intents.capture:
    route: POST /v1/payment_intents/{intent_id}/capture
    summary: "Capture {amount} of {intent_id}"
    fields:
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
    # One capture per intent. Only the captured amount is refundable.
    unique: {by: [intent_id], for: forever, scope: global}
    opens_budget: {id: response/id, amount: amount}
    failed_when: [{at: /status, is: failed}]
    response: {reference: /id}
