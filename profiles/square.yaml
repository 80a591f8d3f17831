# square: Square payments, refunds and orders: confirms a payment, never resends
# Hosts: connect.squareup.com, connect.squareupsandbox.com
#
# For the sandbox, set the URL to https://connect.squareupsandbox.com.
#
# Square takes an idempotency key in the body, but the source does not say how long it keeps one. So
# the key identifies a client's retries and is forwarded unchanged, and nothing is resent. If Square
# has given you a lifetime, add `downstream_key: {field: idempotency_key, for: ...}` to an action.
#
# Source: npm package square 46.0.0

upstreams:
  default:
    url: https://connect.squareup.com

reads:
  # An access token must never be stored or replayed.
  - POST /oauth2/token
  - POST /v2/bookings/availability/search
  - POST /v2/bookings/bulk-retrieve
  - POST /v2/catalog/batch-retrieve
  - POST /v2/catalog/search
  - POST /v2/catalog/search-catalog-items
  - POST /v2/customers/bulk-retrieve
  - POST /v2/customers/search
  - POST /v2/inventory/changes/batch-retrieve
  - POST /v2/inventory/counts/batch-retrieve
  - POST /v2/invoices/search
  - POST /v2/loyalty/accounts/search
  - POST /v2/loyalty/events/search
  - POST /v2/loyalty/rewards/search
  - POST /v2/orders/batch-retrieve
  - POST /v2/orders/calculate
  - POST /v2/orders/search
  - POST /v2/subscriptions/search
  - POST /v2/team-members/search
  - POST /v2/terminals/checkouts/search
  - POST /v2/terminals/refunds/search
  - POST /v2/vendors/bulk-retrieve
  - POST /v2/vendors/search

x-write: &write
  if_invalid: forward
  unknown_fields: keep
  # A key only has to be unique among the requests to one endpoint.
  token: {from: body, pointer: /idempotency_key, scope: action}

actions:
  payments.create:
    <<: *write
    route: POST /v2/payments
    summary: "Take {/amount_money/amount} minor units of {/amount_money/currency}"
    fields:
      amount_money: {type: any}
    response: {reference: /payment/id}
    # Only if the client sets no reference_id of its own.
    marker: {at: /reference_id}
    # The list is eventually consistent and covers the seller's main location, so it only confirms.
    probe:
      get: "/v2/payments?begin_time={since}&sort_order=DESC&limit=100"
      found: {status: 200, wrap: payment}
      settle: 5s
      scan:
        items: /payments
        marker: /reference_id
        created: /created_at
        order: newest_first
        paging: cursor
        parameter: cursor
        cursor: /cursor
    failed_when: [{at: /payment/status, is: FAILED}]

  refunds.create:
    <<: *write
    route: POST /v2/refunds
    summary: "Refund {/amount_money/amount} minor units of {/amount_money/currency} of {payment_id}"
    fields:
      amount_money: {type: any}
      payment_id: {type: any}
    response: {reference: /refund/id}

  orders.create:
    <<: *write
    route: POST /v2/orders
    summary: "Create an order at {/order/location_id}"
    fields:
      order: {type: any}
    response: {reference: /order/id}
