# Stripe: one payment intent per invoice, refunds limited to the payment, and approval for large refunds.
#
#   counterfoil serve --config examples/stripe.yaml
#
# Callers send their own Stripe API key. docs/guide/clients.md shows the SDK setup.

version: 2

# Each Stripe API key is an account. Use `from: key` if they are rotated.
accounts: {from: credential}

upstreams:
  # The profile recovers lost responses. `counterfoil config profiles stripe` prints it.
  default: {profile: stripe}

# Stripe can also refund through /v1/charges and /v1/credit_notes, which would bypass the approval
# and the budget. So only the actions named below are allowed.
undeclared: deny

# These settings are added to the profile's actions of the same name.
actions:
  payment_intents.create:
    fields:
      amount: {minimum: 1}
      # The SDK sends this as the form field metadata[invoice_id].
      metadata:
        type: object
        required: true
        unknown_fields: keep
        fields:
          invoice_id: {type: string, required: true, min_length: 1}
    # One payment intent per invoice, even if agents use different Stripe API keys.
    unique: {by: [/metadata/invoice_id], for: forever}
    may_differ: [description]
    opens_budget: {id: response/id, amount: amount}

  # A payment can have two equal refunds, so the idempotency key identifies a refund.
  refunds.create:
    fields:
      payment_intent: {type: string, required: true}
      # A refund request names no currency, so set yours here. The amount is required because
      # Stripe would otherwise refund the whole payment, without the approval below.
      amount: {type: money, currency: EUR, unit: minor, required: true, minimum: 1}
    # A budget belongs to the account that made the payment, as `config check` warns.
    # So a refund with another Stripe API key is rejected, unless accounts come from `key`.
    budget: {of: payment_intent, amount: amount}
    approval:
      when: [{field: amount, over: 50000}]
      summary: "Refund {amount} of {payment_intent}"
      consequence: Returns the money to the customer.
      reversible: false
