# One deployment at a time per service and environment, with approved rollbacks.
# See examples/deployments.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/deployments.yaml

# SDKs get an error for a write that has not executed yet; other clients get 202.
client_mode: auto

upstreams:
  default: {url: "http://127.0.0.1:9000", timeout: 60s}

# Backoff for attempts that definitely did not execute.
outbox:
  first_pause: 1s
  max_pause: 1m
  attempts: 20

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
