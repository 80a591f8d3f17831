# The sandbox API behind the gateway: every case that applies passes, kills included.
#
#   counterfoil sandbox &
#   counterfoil drill examples/drill/ticket-gate.yaml
name: open a ticket, through the gateway
target: http://127.0.0.1:8080
write:
  method: POST
  path: /v1/tickets
  headers: {Authorization: Bearer drill-a}
  body: {project: drill, title: "{marker}"}
key: {header: Idempotency-Key, required: true, max_length: 255}
id: /id

# Count effects at the upstream, bypassing the gateway.
effects: {get: "http://127.0.0.1:9000/v1/tickets?title={marker}", count: /data}
resource: {get: "/v1/tickets/{id}", equals: {/title: "{marker}", /project: drill}}

second_account: {headers: {Authorization: Bearer drill-b}}
other_write:
  path: /v1/payments
  headers: {Authorization: Bearer drill-a}
  body: {amount: 100, currency: EUR, invoice_id: "{marker}"}
  effects: {get: "http://127.0.0.1:9000/v1/payments?invoice_id={marker}", count: /data}

# The drill starts this gateway, kills it during writes, and stops it.
server:
  start: exec "${COUNTERFOIL:-counterfoil}" serve --config examples/drill/gate.yaml
  ready: {get: /v1/tickets?limit=1, within: 20s}

# That gateway keeps idempotency keys for 5 s, then rejects them for an hour.
expiry: {after: 5s, then: refused}

# Headers that make the sandbox fail before executing, or respond slowly.
failing: {headers: {Sandbox-Fault: status=429}}
slow: {headers: {Sandbox-Fault: delay=50}}
settle: 5s
