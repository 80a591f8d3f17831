# adyen: Adyen Checkout: resends any POST with the same idempotency key (needs a URL)
# Hosts: checkout-test.adyen.com, *-checkout-live.adyenpayments.com
#
# The URL is https://checkout-test.adyen.com, or for live traffic
# https://PREFIX-checkout-live.adyenpayments.com, where the API is below /checkout [2].
#
# Sources:
#   [1] https://docs.adyen.com/development-resources/api-idempotency
#   [2] npm package @adyen/api-library 32.3.0: URLs, routes and result codes

upstreams:
  default:
    # Keys are valid for at least 7 days, within one region [1]. This covers every POST, also one
    # without an action.
    downstream_key: Idempotency-Key
    downstream_key_for: 6d23h
    base_paths: [/checkout]
    # These final results come with status 200 [2].
    failed_when: [{at: /resultCode, in: [Refused, Cancelled, Error]}]
    # Another request with this key is still running, or has been processed [1].
    unknown_when: [{at: /errorCode, is: "704"}]

reads:
  - POST /{version}/paymentMethods
  - POST /{version}/paymentMethods/balance
  - POST /{version}/cardDetails

x-write: &write
  if_invalid: forward
  unknown_fields: keep
  fields:
    amount: {type: any}
  response: {reference: /pspReference}

actions:
  payments.create:
    <<: *write
    route: POST /{version}/payments
    summary: "Pay {/amount/value} minor units of {/amount/currency}"

  captures.create:
    <<: *write
    route: POST /{version}/payments/{payment}/captures
    summary: "Capture {/amount/value} minor units of {/amount/currency} of payment {payment}"

  refunds.create:
    <<: *write
    route: POST /{version}/payments/{payment}/refunds
    summary: "Refund {/amount/value} minor units of {/amount/currency} of payment {payment}"
