# Stripe: one payment intent per invoice, refunds limited to the payment, and approval for large refunds.
#
#   counterfoil serve --config examples/stripe.yaml
#
# Callers send their own Stripe API key. docs/guide/sdks.md shows the SDK setup.

upstreams:
  default:
    url: "https://api.stripe.com"
    timeout: 80s
    # Stripe keeps idempotency keys for 24 hours, so the gateway can resend after a lost response.
    downstream_key: Idempotency-Key
    downstream_key_for: 23h
    # Stripe gives ISK two decimal places; ISO 4217 gives it none.
    currency_digits: {ISK: 2}

actions:
  payment_intents.create:
    route: POST /v1/payment_intents
    # Stripe has many optional parameters. Declare only those that a rule needs.
    unknown_fields: keep
    fields:
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
      # The SDK sends this as the form field metadata[invoice_id].
      metadata:
        type: object
        required: true
        unknown_fields: keep
        fields:
          invoice_id: {type: string, required: true, min_length: 1}
    # Global, so that an invoice is paid once even if agents use different API keys.
    unique: {by: [/metadata/invoice_id], scope: global, for: forever}
    opens_budget: {id: response/id, amount: amount}
    response: {reference: /id}

  refunds.create:
    route: POST /v1/refunds
    unknown_fields: keep
    fields:
      payment_intent: {type: string, required: true}
      # A refund request names no currency, so set yours here. The amount is required because
      # Stripe would otherwise refund the whole payment, without the approval below.
      amount: {type: money, currency: EUR, unit: minor, required: true, minimum: 1}
    # A budget belongs to the API key that made the payment, as `config check` warns: a refund with
    # another key is rejected. Use accounts.from: key, jwt or header to share it.
    budget: {of: payment_intent, amount: amount}
    approval:
      when: [{field: amount, over: 50000}]
      summary: "Refund {amount} of {payment_intent}"
      consequence: Returns the money to the customer.
      reversible: false
    response: {reference: /id}
