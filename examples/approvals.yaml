# Payments, refunds and deployments that require approval.
# See docs/guide/approvals.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/approvals.yaml

version: 2

# Each client needs an API key from `counterfoil key create`.
accounts: {from: key}

# Reject other writes, because another route could bypass an approval.
undeclared: deny

upstreams:
  default:
    url: "http://127.0.0.1:9000"

actions:
  payments.create:
    route: POST /v1/payments
    fields:
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
      invoice_id: {type: string, required: true}
      description: {type: string, secret: true}
    unique: {by: [invoice_id], for: forever}
    may_differ: [description]
    approval:
      when:
        # Over 1000.00 EUR, or any amount in another currency.
        - {field: amount, over: 100000, currency: EUR}
        # An agent's first payment.
        - {first_use: agent}
      summary: "Pay {amount} for {invoice_id}"
      consequence: Charges the customer; a refund is a new operation
      reversible: true
      class: payment

  refunds.create:
    route: POST /v1/refunds
    fields:
      payment_id: {type: string, required: true}
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
    approval:
      when: always
      # Two different operators must approve.
      approvers: 2
      by: {roles: [operator]}
      expires: 4h
      summary: "Refund {amount} of {payment_id}"
      consequence: The money leaves the account
      reversible: false
      class: payment

  deployments.create:
    route: POST /v1/deployments
    fields:
      environment: {type: string, required: true, enum: [production, staging]}
      service: {type: string, required: true}
      artifact: {type: reference, required: true}
    lock: {on: [environment, service], held: queue, scope: global}
    approval:
      when: [{field: environment, is: production}]
      expires: 15m
      summary: "Deploy {artifact} to {service} in {environment}"
      consequence: Replaces the running release; a rollback is a separate operation
      reversible: true
      class: deployment

  # The sandbox's other writes. Each POST is sent once for its idempotency key.
  tickets.create: {route: POST /v1/tickets}
  orders.put: {route: "PUT /v1/orders/{id}", natural: true}

#notify:
#  format: ntfy
#  url: https://ntfy.example.com/on-call
#  token_file: /etc/counterfoil/ntfy.token    # mode 0600
#console:
#  url: https://gateway.example.com:8081
