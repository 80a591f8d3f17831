# resend: Resend emails: resends with the same idempotency key
# Hosts: api.resend.com
# Targets: to
#
# Sources:
#   [1] https://resend.com/docs/dashboard/emails/idempotency-keys
#   [2] npm package resend 6.45.0: routes, error names and the size limit

upstreams:
  default:
    url: https://api.resend.com
    # Another request with this key is still running [1].
    unknown_when: [{at: /name, is: concurrent_idempotent_requests}]

x-email: &email
  if_invalid: forward
  # Only these two endpoints take a key, and keep it for 24 hours [1].
  downstream_key: {header: Idempotency-Key, for: 23h}

actions:
  emails.send:
    <<: *email
    route: POST /emails
    summary: "Send the email {subject}"
    unknown_fields: keep
    fields:
      subject: {type: any}
    # An email may have 40 MB of attachments [2].
    max_body: 56MiB
    response: {reference: /id}

  emails.send_batch:
    <<: *email
    route: POST /emails/batch
    summary: Send a batch of emails
    max_body: 56MiB
