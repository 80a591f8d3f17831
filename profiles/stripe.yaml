# stripe: Stripe: resends any write with the same idempotency key
# Hosts: api.stripe.com
#
# Sources:
#   [1] https://docs.stripe.com/api/idempotent_requests
#   [2] https://docs.stripe.com/currencies
#   [3] npm package stripe 23.4.0: routes, error types and the default timeout

upstreams:
  default:
    url: https://api.stripe.com
    timeout: 80s
    # Keys may be pruned once they are 24 hours old [1]. This also covers writes without an action.
    downstream_key: Idempotency-Key
    downstream_key_for: 23h
    # Where Stripe's decimal places differ from those of ISO 4217 [2].
    currency_digits: {ISK: 2, UGX: 2, MGA: 0}

reads:
  - POST /v1/invoices/create_preview

x-write: &write
  if_invalid: forward
  unknown_fields: keep
  response: {reference: /id}
  # A declined card is the result of the write, also when it answers a resend.
  failed_when: [{at: /error/type, is: card_error}]

x-money: &money
  amount: {type: money, currency: currency, unit: minor, required: true}
  currency: {type: string, required: true}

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
