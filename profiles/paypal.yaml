# paypal: PayPal orders, payments, payouts, billing and vault: resends with the same request ID
# Hosts: api-m.paypal.com, api-m.sandbox.paypal.com, api.paypal.com, api.sandbox.paypal.com
#
# For the sandbox, set the URL to https://api-m.sandbox.paypal.com.
#
# PayPal-Request-Id is stored for a different time by each API. Only endpoints for which the
# specification gives a time are resent.
#
# Sources:
#   [1] https://github.com/paypal/paypal-rest-api-specifications, openapi/*.json
#   [2] npm package @paypal/paypal-server-sdk 2.5.0
#   [3] https://developer.paypal.com/docs/multiparty/checkout/multiseller-payments/

upstreams:
  default:
    url: https://api-m.paypal.com
    # A declined payment comes with a success status, alone or inside its order [1].
    failed_when:
      - {at: /status, in: [DECLINED, DENIED, FAILED]}
      - {at: /purchase_units/0/payments/captures/0/status, in: [DECLINED, FAILED]}
      - {at: /purchase_units/0/payments/authorizations/0/status, is: DENIED}
      - {at: /batch_header/batch_status, is: DENIED}
      - {at: /state, is: failed}
    unknown_when:
      - {at: /details/0/issue, is: PREVIOUS_REQUEST_IN_PROGRESS}
      # An order's units succeed and fail separately, so its first one does not decide [3].
      - {at: /status, is: PARTIALLY_COMPLETED}

reads:
  # An access token must never be stored or replayed.
  - POST /v1/oauth2/token
  - POST /v2/invoicing/search-invoices
  - POST /v1/notifications/verify-webhook-signature

x-write: &write
  if_invalid: forward
  # A client's own request ID identifies its retries. It may use one ID for several kinds of call.
  token: {header: PayPal-Request-Id, scope: action}
  response: {reference: /id}

x-orders: &orders # 6 hours
  <<: *write
  downstream_key: {header: PayPal-Request-Id, for: 5h}

x-payments: &payments # 45 days
  <<: *write
  downstream_key: {header: PayPal-Request-Id, for: 44d}

x-payments-v1: &payments-v1 # 30 days
  <<: *write
  downstream_key: {header: PayPal-Request-Id, for: 29d}

x-billing: &billing # 72 hours
  <<: *write
  downstream_key: {header: PayPal-Request-Id, for: 71h}

x-vault: &vault # 3 hours
  <<: *write
  downstream_key: {header: PayPal-Request-Id, for: 2h}

actions:
  orders.create:
    <<: *orders
    route: POST /v2/checkout/orders
    summary: "Create an order"

  orders.authorize:
    <<: *orders
    route: POST /v2/checkout/orders/{order}/authorize
    summary: "Authorize order {order}"

  orders.capture:
    <<: *orders
    route: POST /v2/checkout/orders/{order}/capture
    summary: "Capture order {order}"

  authorizations.capture:
    <<: *payments
    route: POST /v2/payments/authorizations/{id}/capture
    summary: "Capture authorization {id}"

  authorizations.reauthorize:
    <<: *payments
    route: POST /v2/payments/authorizations/{id}/reauthorize
    summary: "Renew authorization {id}"

  captures.refund:
    <<: *payments
    route: POST /v2/payments/captures/{capture}/refund
    summary: "Refund capture {capture}"

  payouts.create:
    <<: *payments-v1
    route: POST /v1/payments/payouts
    summary: "Send a batch of payouts"
    response: {reference: /batch_header/payout_batch_id}

  payments.execute_v1:
    <<: *payments-v1
    route: POST /v1/payments/payment/{payment}/execute
    summary: "Execute payment {payment}"

  sales.refund_v1:
    <<: *payments-v1
    route: POST /v1/payments/sale/{sale}/refund
    summary: "Refund sale {sale}"

  captures.refund_v1:
    <<: *payments-v1
    route: POST /v1/payments/capture/{capture}/refund
    summary: "Refund capture {capture}"

  products.create:
    <<: *billing
    route: POST /v1/catalogs/products
    summary: "Create a product"

  plans.create:
    <<: *billing
    route: POST /v1/billing/plans
    summary: "Create a billing plan"

  subscriptions.create:
    <<: *billing
    route: POST /v1/billing/subscriptions
    summary: "Create a subscription"

  subscriptions.capture:
    <<: *billing
    route: POST /v1/billing/subscriptions/{subscription}/capture
    summary: "Capture a payment for subscription {subscription}"

  payment_tokens.create:
    <<: *vault
    route: POST /v3/vault/payment-tokens
    summary: "Save a payment method"

  setup_tokens.create:
    <<: *vault
    route: POST /v3/vault/setup-tokens
    summary: "Create a setup token"
