# Delivers what orders.py enqueues. The script "run" sets the variables.
version: 2
store: ${STORE_URL}
master_key:
  file: ${MASTER_KEY_FILE}
upstreams:
  default:
    url: ${SANDBOX_URL}
undeclared: deny
actions:
  tickets.create:
    route: POST /v1/tickets
    dispatch: outbox
    fields:
      project: {type: string, required: true}
      title: {type: string, required: true}
