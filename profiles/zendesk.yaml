# zendesk: Zendesk tickets: resends a new ticket with the same idempotency key (needs a URL)
# Hosts: *.zendesk.com
#
# The URL is https://SUBDOMAIN.zendesk.com.
#
# Source: https://developer.zendesk.com/api-reference/ticketing/introduction/#idempotency
# The header was checked against that page, and the expiry against word-for-word quotations of it.

upstreams:
  default:
    # These send an email.
    creates:
      - PUT /api/v2/users/{user}/identities/{identity}/request_verification
      - PUT /api/v2/users/{user}/identities/{identity}/request_verification.json

x-ticket: &ticket
  summary: "Open ticket {/ticket/subject}"
  if_invalid: forward
  unknown_fields: keep
  fields:
    ticket: {type: any}
  response: {reference: /ticket/id, resource: /ticket/url}
  # Only ticket creation takes a key, which expires after two hours.
  downstream_key: {header: Idempotency-Key, for: 110m}

# The API has both paths. If you add a rule, add it to both actions.
actions:
  tickets.create:
    <<: *ticket
    route: POST /api/v2/tickets

  tickets.create_json:
    <<: *ticket
    route: POST /api/v2/tickets.json
