# One deployment at a time per service and environment, with approved rollbacks.
# See examples/deployments.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/deployments.yaml

version: 2

# Lets you try this file without an API key. In production, use `from: key`, so that the
# gateway authenticates clients and an account outlasts its access token.
accounts: {from: credential}

# Reject other writes, because another route could bypass the lock.
undeclared: deny

# Clients such as curl get 202 for a write that has not executed yet, and known SDKs get an error.
# Remove this line if a client could take that 202 for a success.
client_mode: auto

upstreams:
  default: {url: "http://127.0.0.1:9000", timeout: 60s}

# Backoff for attempts that definitely did not execute.
outbox:
  first_pause: 1s
  max_pause: 1m
  attempts: 20

# There is no `unique`, because an artifact can be deployed again after a rollback.
# The client sends one idempotency key for each deployment that it wants.
actions:
  deployments.create:
    route: POST /v1/deployments
    summary: "Deploy {artifact} as {service} to {environment}"
    fields:
      environment: {type: string, required: true}
      service: {type: string, required: true}
      # Requires a digest or full commit ID, because a tag can move.
      artifact: {type: reference, required: true}
      expected_version: {type: integer, minimum: 0}
      # Makes the sandbox return 202 and run the deployment as a job.
      async: {type: boolean}

    lock:
      on: [environment, service]
      # Lock across accounts, so that agents with different credentials exclude each other.
      scope: global
      # Wait in arrival order. `refuse` would return 423 instead.
      held: queue
      # Reject a request that is based on an outdated version.
      version: expected_version
      # An increasing number that lets the upstream reject a stale lock owner.
      fencing: X-Fence

    # Return 202 once the request is on disk, and send it in the background.
    dispatch: outbox
    # After an upstream 202, poll its Location and keep the lock until the job ends.
    job: {state: /status, completed: [succeeded], failed: [failed], cancelled: [cancelled]}
    response: {reference: /id}

  rollbacks.create:
    route: POST /v1/rollbacks
    summary: "Roll {service} in {environment} back to {to}"
    fields:
      environment: {type: string, required: true}
      service: {type: string, required: true}
      to: {type: string, required: true, description: "ID of the deployment to restore"}
      expected_version: {type: integer, minimum: 0}
    # The same names in `on` select the same lock as deployments.create.
    lock: {on: [environment, service], scope: global, held: queue, version: expected_version, fencing: X-Fence}
    approval:
      when: always
      consequence: Replaces the running release with an earlier one
      class: deployment
    response: {reference: /id}

  # The sandbox's other writes. Each POST is sent once for its idempotency key.
  tickets.create: {route: POST /v1/tickets}
  payments.create: {route: POST /v1/payments}
  refunds.create: {route: POST /v1/refunds}
  payment_intents.create: {route: POST /v1/payment_intents}
  payment_intents.capture: {route: "POST /v1/payment_intents/{id}/capture"}
  orders.put: {route: "PUT /v1/orders/{id}", natural: true}
