# linear: Linear issues and comments: confirms and resends by an ID that the gateway chooses
# Hosts: api.linear.app
# Targets: /input/teamId /input/issueId /input/projectId /input/initiativeId /input/parentId
#
# Both mutations accept a UUID v4 in input.id. Linear does not promise that a query shows a write at
# once, so a missing ID proves nothing. It rejects a repeated ID [4], so a resend cannot execute twice.
# A recovered response has the fields that the probe selects.
#
# Sources:
#   [1] npm package @linear/sdk 104.2.0: the schema and the error types
#   [2] https://linear.app/developers/oauth-2-0-authentication
#   [3] https://linear.app/developers/rate-limiting
#   [4] Responses that Linear's users have recorded in public repositories

upstreams:
  default:
    url: https://api.linear.app
    # Errors come with status 200 or 400 [1]. These say nothing about an earlier attempt, so they are
    # not on the actions, where they would fail a write whose resend is refused.
    failed_when:
      - at: /errors/0/extensions/type
        in: [invalid input, user error, forbidden, authentication error, feature not accessible, usage limit exceeded]
      - {at: /errors/0/extensions/code, in: [INPUT_ERROR, INVALID_INPUT, FORBIDDEN, AUTHENTICATION_ERROR]}
    unknown_when:
      - {at: /errors/0/extensions/type, in: [internal error, lock timeout, network error]}
      # An error below the mutation's own field comes after the write.
      - {at: /errors/0/path/1}
    not_sent_when: # [3]
      - {at: /errors/0/extensions/code, is: RATELIMITED}
      - {at: /errors/0/extensions/type, is: ratelimited}

graphql: [/graphql]

reads:
  # An access token must never be stored or replayed [2].
  - POST /oauth/token

x-create: &create
  route: POST /graphql
  if_invalid: forward
  unknown_fields: keep
  fields:
    input: {type: any}
  marker: {at: /input/id, format: uuid, adopt: true}
  rejects_repeat: same_marker
  # An ID that is taken is also "invalid input" [4]. After a resend, the probe fetches the result.
  exists_when: [{at: /errors/0/message, contains: conflict on insert}]

actions:
  issues.create:
    <<: *create
    mutation: issueCreate
    summary: "Open issue {/input/title}"
    response: {reference: /data/issueCreate/issue/id}
    failed_when: [{at: /data/issueCreate/success, is: false}]
    probe:
      post: /graphql
      query: "query($id: String!) { issue(id: $id) { id identifier number title description url createdAt } }"
      with: {id: "{marker}"}
      found:
        status: 200
        at: /data/issue
        body: {data: {issueCreate: {success: true, lastSyncId: 0, issue: "{result}"}}}
      settle: 2s

  comments.create:
    <<: *create
    mutation: commentCreate
    summary: "Comment on {/input/issueId}"
    response: {reference: /data/commentCreate/comment/id}
    failed_when: [{at: /data/commentCreate/success, is: false}]
    probe:
      post: /graphql
      query: "query($id: String!) { comment(id: $id) { id body url createdAt } }"
      with: {id: "{marker}"}
      found:
        status: 200
        at: /data/comment
        body: {data: {commentCreate: {success: true, lastSyncId: 0, comment: "{result}"}}}
      settle: 2s
