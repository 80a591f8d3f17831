# The writes that must not repeat. Test them with: counterfoil drill --config FILE -- COMMAND
version: 2
# The records outlive this directory. Give a copy for another project its own name here.
data: ${HOME}/.local/state/counterfoil/projects/04fd34728a619e3d
error_format: json   # some SDKs hide the text of application/problem+json
tokens:
  max_wait: 3s   # keep it below the client's own timeout

upstreams:
  default:
    url: "http://127.0.0.1:9201"
    preserve_host: true
  api2:
    url: "http://127.0.0.1:9202"
    preserve_host: true
  api3:
    url: "http://127.0.0.1:9203"
    preserve_host: true
  api4:
    url: "http://127.0.0.1:9204"
    preserve_host: true

mcp_servers:
  gitlab:   # counterfoil mcp --name
    annotations: trust

actions:
  refunds:
    route: POST /v1/refunds
    unique: {by: [order_id], for: 30d}
    may_differ: [reason]
    # Its fields: order_id, amount, reason
    succeeded_when: [{status: 201, at: /id}]   # any other response below 400 is unknown
    # If such a response can report a failure, or the work ends later, adapt these:
    # failed_when: [{at: /status, is: declined}]
    # job: {get: "/jobs/{response/id}", state: /status, completed: [done], failed: [failed]}
    probe:
      get: "/v1/refunds?order_id={order_id}"
      found:
        status: 200
        at: "/data/0"
        as: 201
      absent:
        status: 200
        empty: "/data"
      values: '[A-Z0-9-]{1,64}'   # like those that the search found
      settle: 2m   # how long a write can take to appear
    finish: 10m   # the gateway sends a missing write, even if its client has gone
  messages:
    route: POST /v1/messages
    upstream: api2
    unique: {per: content, for: 10m}   # also replays an intended repeat
    # Its fields: channel, text
    succeeded_when: [{status: 201, at: /id}]   # any other response below 400 is unknown
    # If such a response can report a failure, or the work ends later, adapt these:
    # failed_when: [{at: /status, is: declined}]
    # job: {get: "/jobs/{response/id}", state: /status, completed: [done], failed: [failed]}
    unknown_fields: keep
    fields: {"channel": {type: any}}
    marker: {at: "/reference"}
    probe:
      get: "/v1/messages?channel={channel}"
      found:
        status: 200
        as: 201
      scan:
        items: "/data"
        marker: "/reference"
        id: "/id"
        created: "/created_at"
        consistent: true   # the list shows every write
      values: '[a-z]{1,64}'   # like those that the search found
      settle: 2m   # how long a write can take to appear
    finish: 10m   # the gateway sends a missing write, even if its client has gone
  emails:
    route: POST /v1/emails
    upstream: api3
    unique: {per: content, for: 10m, hold: 0s}   # if the outcome is unknown, a retry after this wait is sent, and may write twice
    # Its fields: to, subject, body
    succeeded_when: [{status: 201, at: /id}]   # any other response below 400 is unknown
    # If such a response can report a failure, or the work ends later, adapt these:
    # failed_when: [{at: /status, is: declined}]
    # job: {get: "/jobs/{response/id}", state: /status, completed: [done], failed: [failed]}
  deployments:
    route: POST /v1/deployments
    upstream: api4
    unique: {per: content}   # a repeat after a delivered result is a new write
    # Its fields: service, note
    succeeded_when: [{status: 201, at: /id}]   # any other response below 400 is unknown
    # If such a response can report a failure, or the work ends later, adapt these:
    # failed_when: [{at: /status, is: declined}]
    # job: {get: "/jobs/{response/id}", state: /status, completed: [done], failed: [failed]}
    unknown_fields: keep
    fields: {"service": {type: any}}
    marker: {at: "/reference"}
    probe:
      get: "/v1/deployments?service={service}"
      found:
        status: 200
        as: 201
      scan:
        items: "/data"
        marker: "/reference"
        id: "/id"
        created: "/created_at"
        consistent: true   # the list shows every write
      values: '[a-z]{1,64}'   # like those that the search found
      settle: 2m   # how long a write can take to appear
  create_issue:
    tool: gitlab/create_issue
    unique: {per: content, for: 10m, hold: 0s}   # if the outcome is unknown, a retry after this wait is refused once, then sent, and may write twice
    # Its fields: project_id, title
    failed_when:   # an MCP SDK rejected the arguments, so a corrected call is sent
      - {at: /content/0/text, tool_error: "MCP error -32602: Input validation error: Invalid arguments for tool create_issue:*"}
      - {at: /content/0/text, tool_error: "Input validation error: *"}
      - {at: /content/0/text, tool_error: "Error executing tool create_issue: [1-9]* validation error* for create_issueArguments*"}
      # An error in the text is unknown. If it did no work, adapt this to allow a retry:
      # - {at: /content/0/text, json: /status, in: [400, 429]}
    succeeded_when: [{at: /content/0/text, json: /id, with: {/state: ["opened"]}}]
