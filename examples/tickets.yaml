# One ticket per source event, across agents and lost responses.
# See examples/tickets.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/tickets.yaml

version: 2

# Lets you try this file without an API key. In production, use `from: key`, so that the
# gateway authenticates clients and an account outlasts its access token.
accounts: {from: credential}

# Reject a write that matches no action. By default it would be sent on every retry.
undeclared: deny

upstreams:
  default: {url: "http://127.0.0.1:9000", timeout: 10s}

actions:
  tickets.create:
    route: POST /v1/tickets
    summary: "Open ticket {title} in {project}"
    fields:
      project: {type: string, required: true, pattern: "^[a-z][a-z0-9-]*$"}
      title: {type: string, required: true, min_length: 1, max_length: 200}
      priority: {type: string, enum: [low, normal, high], default: normal}
      # The ID that the source system gave the alert or message.
      source_event_id: {type: string, required: true, max_length: 100}

    # One ticket per event in each project, across all accounts.
    unique: {by: [project, source_event_id], for: 30d}
    # Agents describe one event differently. The first agent's values are kept.
    may_differ: [title, priority]

    # Record the ticket ID with the operation.
    response: {reference: /id}

    # Before sending, check for a ticket created outside the gateway.
    lookup:
      get: "/v1/tickets?project={project}&source_event_id={source_event_id}"
      found: {status: 200, at: /data/0, as: 200}
      absent: {status: 200, empty: /data}

    # After a lost response, check whether the ticket exists.
    probe:
      get: "/v1/tickets?project={project}&source_event_id={source_event_id}"
      found: {status: 200, at: /data/0, as: 201}
      absent: {status: 200, empty: /data}
      # Short for the sandbox. In production, exceed the upstream's processing time and search lag.
      settle: 3s
      every: 1s

  # The sandbox's other writes. Each POST is sent once for its idempotency key.
  payments.create: {route: POST /v1/payments}
  refunds.create: {route: POST /v1/refunds}
  payment_intents.create: {route: POST /v1/payment_intents}
  payment_intents.capture: {route: "POST /v1/payment_intents/{id}/capture"}
  deployments.create: {route: POST /v1/deployments}
  rollbacks.create: {route: POST /v1/rollbacks}
  orders.put: {route: "PUT /v1/orders/{id}", natural: true}
