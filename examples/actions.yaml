# Request validation for tickets, payments, refunds, deployments and orders.
# See docs/guide/actions.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/actions.yaml

version: 2

# Lets you try this file without an API key. In production, use `from: key`, so that the
# gateway authenticates clients and an account outlasts its access token.
accounts: {from: credential}

# Reject a write that matches no action. By default it would be sent on every retry.
undeclared: deny

upstreams:
  default: {url: "http://127.0.0.1:9000", timeout: 20s}
  # Payments are slower, and a timed-out write has an unknown outcome.
  pay: {url: "http://127.0.0.1:9000", timeout: 60s}

# No action here has `unique`, so a write is sent once for each idempotency key.
actions:
  tickets.create:
    route: POST /v1/tickets
    summary: "Open ticket {title} in {project}"
    fields:
      project: {type: string, required: true, pattern: "^[a-z][a-z0-9-]*$"}
      title: {type: string, required: true, min_length: 1, max_length: 200}
      priority: {type: string, enum: [low, normal, high], default: normal}
      labels: {type: array, max_items: 20, items: {type: string, max_length: 50}}
      due: {type: timestamp}
      created: {type: timestamp, server_assigned: true}

  payments.create:
    route: POST /v1/payments
    summary: "Pay {amount} for {invoice_id}"
    upstream: pay
    retention: 30d
    fields:
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
      invoice_id: {type: string, required: true, description: "The invoice that is paid"}
      description: {type: string, secret: true, max_length: 500}

  refunds.create:
    route: POST /v1/refunds
    summary: "Refund {amount} of {payment_id}"
    upstream: pay
    retention: 30d
    # These clients cannot set headers, so they send the idempotency key in the body.
    token: {from: body, pointer: /request_id}
    fields:
      payment_id: {type: string, required: true}
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}

  deployments.create:
    route: POST /v1/deployments
    summary: "Deploy {artifact} as {service} to {environment}"
    headers: [X-Region]
    fields:
      environment: {type: string, required: true, enum: [staging, production]}
      service: {type: string, required: true}
      # Requires a digest or full commit ID, because a tag can move.
      artifact: {type: reference, required: true}

  orders.put:
    route: PUT /v1/orders/{order_id}
    summary: "Replace order {order_id}"
    # Inherently idempotent, so it needs no idempotency key.
    natural: true

  # The sandbox's other writes. Each POST is sent once for its idempotency key.
  payment_intents.create: {route: POST /v1/payment_intents}
  payment_intents.capture: {route: "POST /v1/payment_intents/{id}/capture"}
  rollbacks.create: {route: POST /v1/rollbacks}
