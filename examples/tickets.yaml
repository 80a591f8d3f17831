# One ticket per source event, across agents and lost responses.
# See examples/tickets.md.
#
#   counterfoil sandbox &
#   counterfoil serve --config examples/tickets.yaml

upstreams:
  default: {url: "http://127.0.0.1:9000", timeout: 10s}

actions:
  tickets.create:
    route: POST /v1/tickets
    summary: "Open ticket {title} in {project}"
    fields:
      project: {type: string, required: true, pattern: "^[a-z][a-z0-9-]*$"}
      title: {type: string, required: true, min_length: 1, max_length: 200}
      priority: {type: string, enum: [low, normal, high], default: normal}
      # The ID that the source system gave the alert or message.
      source_event_id: {type: string, max_length: 100}

    # Requests without source_event_id are deduplicated by idempotency key only.
    unique: {by: [project, source_event_id], for: 30d, scope: account}

    # Record the ticket ID with the operation.
    response: {reference: /id}

    # Before sending, check for a ticket created outside the gateway.
    lookup:
      get: "/v1/tickets?project={project}&source_event_id={source_event_id}"
      found: {status: 200, at: /data/0, as: 200}
      absent: {status: 200, empty: /data}

    # After a lost response, check whether the ticket exists.
    probe:
      get: "/v1/tickets?project={project}&source_event_id={source_event_id}"
      found: {status: 200, at: /data/0, as: 201}
      absent: {status: 200, empty: /data}
      # Short for the sandbox. In production, exceed the upstream's processing time and search lag.
      settle: 3s
      every: 1s
