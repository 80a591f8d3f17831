# The gateway of `make run`. Start your own file with `counterfoil config example --starter`.
version: 2
undeclared: keyed

# The trial needs no API keys. Do not copy this line: with it, a renewed token is a new account.
accounts: {from: credential}

tokens:
  ignore_headers: [Sandbox-Fault]
  max_wait: 5s   # so that curl soon reports a pending approval

upstreams:
  default: {url: "http://127.0.0.1:9000", pause: false}   # injected faults are no outage

actions:
  tickets.create:
    route: POST /v1/tickets   # once for each idempotency key
  payments.create:
    route: POST /v1/payments
    fields:
      amount: {type: money, currency: currency, unit: minor, required: true, minimum: 1}
      currency: {type: string, required: true}
      invoice_id: {type: string, required: true}
    unique: {by: [invoice_id], for: forever}
    probe:
      get: "/v1/payments?invoice_id={invoice_id}"
      found: {status: 200, at: /data/0, as: 201}
      absent: {status: 200, empty: /data}
    approval:
      when: [{field: amount, over: 100000}]
      expires: 1h
      summary: "Pay {amount} for {invoice_id}"
      consequence: Charges the customer; a refund is a separate operation
      reversible: true
      class: payment
