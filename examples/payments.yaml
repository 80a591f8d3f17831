# Each invoice is paid once, and refunds never exceed the payment.
# See examples/payments.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/payments.yaml

version: 2

# Lets you try this file without an API key. In production, use `from: key`, so that the
# gateway authenticates clients and an account outlasts its access token.
accounts: {from: credential}

# Reject other writes, because another route could bypass the refund budget.
undeclared: deny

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

    # One payment per invoice. A failed payment frees the invoice for another attempt.
    unique: {by: [invoice_id], for: forever}
    # A retry may reword the description. Another amount or currency gets 422.
    may_differ: [description]

    # This upstream reports a decline in a 200 response. Any other 2xx without an ID is unknown.
    failed_when: [{at: /status, is: failed}]
    succeeded_when: [{at: /id}]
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

  # A payment can have two equal refunds, so the idempotency key identifies a refund.
  refunds.create:
    route: POST /v1/refunds
    summary: "Refund {amount} of {payment_id}"
    retention: 30d
    fields:
      payment_id: {type: string, required: true}
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
    failed_when: [{at: /status, is: failed}]
    succeeded_when: [{at: /id}]
    response: {reference: /id}

    # Pending and unknown refunds count too. Payments made outside the gateway have no budget.
    # A budget belongs to the account that paid, so `config check` warns about `from: credential`.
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
    unique: {by: [order_id], for: forever}
    failed_when: [{at: /status, is: failed}]
    succeeded_when: [{at: /id}]
    response: {reference: /id}

  payment_intents.capture:
    route: POST /v1/payment_intents/{intent_id}/capture
    summary: "Capture {amount} of {intent_id}"
    fields:
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
    # One capture per intent. Only the captured amount is refundable.
    unique: {by: [intent_id], for: forever}
    opens_budget: {id: response/id, amount: amount}
    failed_when: [{at: /status, is: failed}]
    succeeded_when: [{at: /id}]
    response: {reference: /id}

  # The sandbox's other writes. Each POST is sent once for its idempotency key.
  tickets.create: {route: POST /v1/tickets}
  deployments.create: {route: POST /v1/deployments}
  rollbacks.create: {route: POST /v1/rollbacks}
  orders.put: {route: "PUT /v1/orders/{id}", natural: true}
