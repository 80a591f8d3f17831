# square: Square payments, orders, invoices and more: passes on a prompt retry
# Hosts: connect.squareup.com, connect.squareupsandbox.com
# Targets: payment_id /order/location_id
#
# For the sandbox, set the URL to https://connect.squareupsandbox.com.
#
# Square takes an idempotency key in the body [1], but does not say how long it keeps one. So only a
# prompt retry is passed on. If Square has given you a lifetime, add `downstream_key: {for: ...}` to
# an action.
#
# Nothing is resent in the background: a client may cancel a lost payment by its key and pay again.
#
# Sources:
#   [1] https://developer.squareup.com/docs/working-with-apis/idempotency
#   [2] npm package square 46.0.0: the routes that take a key

upstreams:
  default:
    url: https://connect.squareup.com
    failed_when: [{at: /refund/status, in: [FAILED, REJECTED]}]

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

x-keyed: &keyed
  if_invalid: forward
  # A key only has to be unique among the requests to one endpoint.
  token: {from: body, pointer: /idempotency_key, scope: action}
  downstream_key: {field: idempotency_key, for: 15m, only_on_retry: true}

x-write: &write
  <<: *keyed
  unknown_fields: keep

actions:
  payments.create:
    <<: *write
    route: POST /v2/payments
    summary: "Take {/amount_money/amount} minor units of {/amount_money/currency}"
    fields:
      amount_money: {type: any}
    response: {reference: /payment/id}
    # No marker is sent beside the key above. The marker and the probe serve payments that an earlier
    # release left pending, and a configuration that replaces or removes downstream_key.
    marker: {at: /reference_id, max_length: 40}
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

  orders.pay:
    <<: *keyed
    route: POST /v2/orders/{order}/pay
    summary: "Pay order {order}"
    response: {reference: /order/id}

  customers.create:
    <<: *keyed
    route: POST /v2/customers
    summary: "Create a customer"
    response: {reference: /customer/id}

  cards.create:
    <<: *keyed
    route: POST /v2/cards
    summary: "Save a card"
    response: {reference: /card/id}

  invoices.create:
    <<: *keyed
    route: POST /v2/invoices
    summary: "Create an invoice"
    response: {reference: /invoice/id}

  invoices.publish:
    <<: *keyed
    route: POST /v2/invoices/{invoice}/publish
    summary: "Publish invoice {invoice}"
    response: {reference: /invoice/id}

  subscriptions.create:
    <<: *keyed
    route: POST /v2/subscriptions
    summary: "Create a subscription"
    response: {reference: /subscription/id}

  payment_links.create:
    <<: *keyed
    route: POST /v2/online-checkout/payment-links
    summary: "Create a payment link"
    response: {reference: /payment_link/id}

  terminal_checkouts.create:
    <<: *keyed
    route: POST /v2/terminals/checkouts
    summary: "Start a checkout on a terminal"
    response: {reference: /checkout/id}

  terminal_refunds.create:
    <<: *keyed
    route: POST /v2/terminals/refunds
    summary: "Start a refund on a terminal"
    response: {reference: /refund/id}

  gift_card_activities.create:
    <<: *keyed
    route: POST /v2/gift-cards/activities
    summary: "Change a gift card"
    response: {reference: /gift_card_activity/id}

  bookings.create:
    <<: *keyed
    route: POST /v2/bookings
    summary: "Create a booking"
    response: {reference: /booking/id}

  catalog.upsert:
    <<: *keyed
    route: POST /v2/catalog/object
    summary: "Create or change a catalog object"
    response: {reference: /catalog_object/id}

  inventory.change:
    <<: *keyed
    route: POST /v2/inventory/changes/batch-create
    summary: "Change the inventory"
