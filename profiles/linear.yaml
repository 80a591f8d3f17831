# linear: Linear issues and comments: confirms by an ID that the gateway chooses, never resends
# Hosts: api.linear.app
#
# Both mutations accept a UUID v4 in input.id. Linear does not promise that a query shows a write at
# once, so a missing ID proves nothing. A recovered response has the fields that the probe selects.
#
# Sources:
#   [1] npm package @linear/sdk 104.2.0: the schema and the error types
#   [2] https://linear.app/developers/oauth-2-0-authentication

upstreams:
  default:
    url: https://api.linear.app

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
  failed_when:
    - at: /errors/0/extensions/type
      in: [invalid input, user error, forbidden, authentication error, feature not accessible, usage limit exceeded]
  # An error below the mutation's own field comes after the write.
  unknown_when: [{at: /errors/0/path/1}]
  # Recorded responses show this message for an ID that is taken, also as "invalid input". It is not
  # in the sources, and only stops an existing issue from being recorded as failed.
  exists_when: [{at: /errors/0/message, contains: conflict on insert}]

actions:
  issues.create:
    <<: *create
    mutation: issueCreate
    summary: "Open issue {/input/title}"
    response: {reference: /data/issueCreate/issue/id}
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
    repeatable: true
    response: {reference: /data/commentCreate/comment/id}
    probe:
      post: /graphql
      query: "query($id: String!) { comment(id: $id) { id body url createdAt } }"
      with: {id: "{marker}"}
      found:
        status: 200
        at: /data/comment
        body: {data: {commentCreate: {success: true, lastSyncId: 0, comment: "{result}"}}}
      settle: 2s
