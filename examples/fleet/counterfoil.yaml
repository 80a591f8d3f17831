# A central gateway for agents that have no credentials of their own. See docs/guide/fleet.md.
#
#   counterfoil serve --config counterfoil.yaml --proxy 127.0.0.1:8082
version: 2

undeclared: deny

upstreams:
  default: {url: "https://api.shop.example", credential: shop_token, accounts: all}
  tracker: {url: "https://mcp.tracker.example/mcp", credential: tracker_token, accounts: all}
mcp_servers:
  tracker: {upstream: tracker}

# Add each API's downstream_key or a probe, and retry jobs for longer than probe.settle. See docs/guide/outages.md.
actions:
  payments.create:
    route: POST /payments
    unique: {by: [title]}
  payment_intents.create:
    route: POST /v1/payment_intents
    unique: {per: task, by: [description]}
  issues.create:
    route: POST /repos/{owner}/{repo}/issues
    unique: {per: task, by: [title]}
  tickets.create:
    tool: tracker/create_issue
    unique: {per: task, by: [title]}
