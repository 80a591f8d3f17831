# An audit log with a fixed name and a checkpoint every second.
# See docs/guide/audit.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/audit.yaml

version: 2

# Each client needs an API key from `counterfoil key create`.
accounts: {from: key}

# Reject a write that matches no action. By default it would be sent on every retry.
undeclared: deny

upstreams:
  default: {url: "http://127.0.0.1:9000", timeout: 10s}

# Each POST needs an idempotency key, and is sent once for it.
actions:
  create: {route: "POST /v1/{collection}"}
  command: {route: "POST /v1/{collection}/{id}/{command}"}
  orders.put: {route: "PUT /v1/orders/{id}", natural: true}

audit:
  # Appears in the verifier key and in every checkpoint. It cannot be changed later.
  origin: gate.example.com/practice
  checkpoint_interval: 1s
  # In production, copy checkpoints to an existing directory on separate storage, or PUT them to a URL.
  # anchors: [/mnt/elsewhere/counterfoil, https://anchor.example.com/counterfoil]
  # witnesses:   # URL, a space, the witness's public key
  # - https://witness.example.com witness.example.com+7e62d793+BHm1Vi6P5lT5QHixEuipi6eQH4U65pW+1+DjkQutBJZk
