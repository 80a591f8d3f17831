# A central gateway for agents that have no credentials of their own. See docs/guide/fleet.md.
#
#   counterfoil serve --config counterfoil.yaml --proxy 127.0.0.1:8082
#   counterfoil secret set shop_token
#   counterfoil secret set tracker_token
version: 2

undeclared: deny

upstreams:
  default: {url: "https://api.shop.example", credential: shop_token, accounts: [shop]}
  tracker: {url: "https://mcp.tracker.example/mcp", credential: tracker_token, accounts: [shop]}
mcp_servers:
  tracker: {upstream: tracker}

# Add each API's downstream_key or a probe, and retry jobs for longer than probe.settle.
# See docs/guide/reconciliation.md#outages.
actions:
  payments.create:
    route: POST /payments
    fields: {invoice_id: {type: string, required: true}}
    unknown_fields: keep
    unique: {by: [invoice_id]}
  payment_intents.create:
    route: POST /v1/payment_intents
    fields:
      metadata:
        type: object
        required: true
        fields: {invoice_id: {type: string, required: true}}
        unknown_fields: keep
    unknown_fields: keep
    unique: {by: [/metadata/invoice_id]}

  # These need titles that stay the same in a retry. If a model writes the title, allow one
  # for each task instead: `unique: {per: task}` and `may_differ: [title, body]`.
  issues.create:
    route: POST /repos/{owner}/{repo}/issues
    unique: {per: task, by: [title]}
  tickets.create:
    tool: tracker/create_issue
    unique: {per: task, by: [title]}
