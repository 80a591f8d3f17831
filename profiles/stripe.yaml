# stripe: Stripe: resends a POST with the same idempotency key
# Hosts: api.stripe.com, files.stripe.com, connect.stripe.com, meter-events.stripe.com
# Targets: payment_intent charge destination
# Bypassed by: @stripe/mcp @stripe/mcp@* */@stripe/mcp/dist/index.js
#
# Sources:
#   [1] https://docs.stripe.com/api/idempotent_requests
#   [2] https://docs.stripe.com/currencies
#   [3] npm package stripe 23.4.0: hosts, routes, error types and the default timeout
#   [4] https://docs.stripe.com/api-v2-overview#idempotency

upstreams:
  default:
    url: https://api.stripe.com
    timeout: 80s
    # Keys may be pruned once they are 24 hours old [1]. This covers every POST, also one without an
    # action. In v1, a key has no effect on a DELETE.
    downstream_key: Idempotency-Key
    downstream_key_for: 23h
    # Where Stripe's decimal places differ from those of ISO 4217 [2].
    currency_digits: {ISK: 2, UGX: 2, MGA: 0}
    # Another request with this key is still running.
    unknown_when: [{at: /error/code, is: idempotency_key_in_use}]
    # A declined card is the result of the write, also when it answers a resend.
    failed_when: [{at: /error/type, is: card_error}]
    # Older API versions report a rate limit with status 400 [3].
    not_sent_when: [{status: 400, at: /error/code, is: rate_limit}]

reads:
  - POST /v1/invoices/create_preview
  # An access token must never be stored or replayed.
  - POST /oauth/token

x-write: &write
  if_invalid: forward
  unknown_fields: keep
  response: {reference: /id}
  failed_when: [{at: /error/type, is: card_error}]

x-money: &money
  amount: {type: money, currency: currency, unit: minor, required: true}
  currency: {type: string, required: true}

# In v2, a DELETE takes a key too, which is kept for 30 days [4].
x-delete: &delete
  if_invalid: forward
  downstream_key: {header: Idempotency-Key, for: 29d}

actions:
  payment_intents.create:
    <<: *write
    route: POST /v1/payment_intents
    summary: "Create a payment of {amount}"
    fields: *money

  refunds.create:
    <<: *write
    route: POST /v1/refunds
    summary: "Refund payment {payment_intent}"
    fields:
      payment_intent: {type: any}
    failed_when: [{at: /error/type, is: card_error}, {at: /status, is: failed}]

  transfers.create:
    <<: *write
    route: POST /v1/transfers
    summary: "Transfer {amount} to {destination}"
    fields:
      <<: *money
      destination: {type: any}

  payouts.create:
    <<: *write
    route: POST /v1/payouts
    summary: "Pay out {amount}"
    fields: *money

  files.create:
    route: POST /v1/files
    summary: "Upload a file"
    if_invalid: forward
    max_body: 56MiB
    response: {reference: /id}

  event_destinations.delete:
    <<: *delete
    route: DELETE /v2/core/event_destinations/{id}
    summary: "Delete event destination {id}"

  persons.delete:
    <<: *delete
    route: DELETE /v2/core/accounts/{account}/persons/{id}
    summary: "Delete person {id} of account {account}"

  account_activities.delete:
    <<: *delete
    route: DELETE /v2/signals/account_activities/{id}
    summary: "Delete account activity {id}"
