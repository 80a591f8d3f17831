# github: GitHub issues, pull requests, reviews and releases: confirms by a marker
# Hosts: api.github.com, uploads.github.com, *.ghe.com
# Targets: /input/repositoryId /input/subjectId /input/pullRequestId /input/pullRequestReviewId /input/pullRequestReviewThreadId /input/discussionId /input/issueId /input/projectId /input/ownerId /input/branch/repositoryNameWithOwner /input/branch/id
#
# GitHub has no idempotency keys and does not promise that a list shows a write at once, so a
# missing marker proves nothing.
#
# Sources:
#   [1] GitHub's REST API description, in npm package @octokit/openapi-types 29.0.1
#   [2] GitHub's GraphQL schema, https://github.com/octokit/graphql-schema
#   [3] https://github.com/cli/cli, api/queries_*.go: the mutations that gh sends
#   [4] https://github.com/github/github-mcp-server, pkg/github: those of GitHub's MCP server
#   [5] https://docs.github.com/en/rest/using-the-rest-api/rate-limits-for-the-rest-api
#   [6] https://github.com/cli/cli/issues/4801
#   [7] https://github.com/octokit/plugin-retry.js/issues/395

upstreams:
  default:
    url: https://api.github.com
    base_paths: [/api/v3, /api] # REST and GraphQL on GitHub Enterprise Server
    # GraphQL refuses a mutation with status 200 and a typed error. A timeout has no type.
    failed_when:
      - {at: /errors/0/type, in: [FORBIDDEN, INSUFFICIENT_SCOPES, NOT_FOUND, UNPROCESSABLE]}
    unknown_when: [{at: /errors/0/message, contains: Something went wrong}] # a crash [7]
    not_sent_when: # rate limits [5] [6]
      - {status: 403, header: X-RateLimit-Remaining, is: 0}
      - {status: 403, header: Retry-After}
      - {status: 403, at: /message, contains: rate limit}
      - {at: /errors/0/type, in: [RATE_LIMITED, RATE_LIMIT]}
      - {at: /errors/0/message, contains: was submitted too quickly}

graphql: [/graphql]

reads:
  - POST /markdown
  - POST /markdown/raw
  - POST /repos/{owner}/{repo}/releases/generate-notes
  - POST /repositories/{repository}/releases/generate-notes
  # An access token must never be stored or replayed.
  - POST /app/installations/{installation}/access_tokens

x-write: &write
  if_invalid: forward
  response: {reference: /id, resource: /html_url}

x-titled: &titled
  <<: *write
  unknown_fields: keep
  fields:
    title: {type: any}

# A comment in Markdown is not rendered. Near the length limit, the text is left alone.
x-marker: &marker {at: /body, append: "\n\n<!-- counterfoil:{marker} -->", max_length: 65535}
x-scan: &scan {items: response, marker: /body, created: /created_at, paging: link}

# The redirected request has the idempotency key of the one that got the redirect.
x-redirected: &redirected {header: Idempotency-Key, scope: action}

x-mutation: &mutation
  route: POST /graphql
  if_invalid: forward
  unknown_fields: keep
  fields:
    input: {type: any}
  marker: {<<: *marker, at: /input/body, create: true}

x-review-mutation: &review_mutation
  <<: *mutation
  marker: {<<: *marker, at: /input/body}

x-nodes: &nodes
  items: /data/node/list/nodes
  marker: /body
  created: /createdAt
  order: newest_first
  paging: cursor
  parameter: /after
  cursor: /data/node/list/pageInfo/endCursor
  more: /data/node/list/pageInfo/hasNextPage

# A list of the pull request that a pending review belongs to.
x-sibling-nodes: &sibling_nodes
  items: /data/node/pullRequest/list/nodes
  order: oldest_first
  paging: cursor
  parameter: /after
  cursor: /data/node/pullRequest/list/pageInfo/endCursor
  more: /data/node/pullRequest/list/pageInfo/hasNextPage

actions:
  issues.create: &issue
    <<: *titled
    route: POST /repos/{owner}/{repo}/issues
    summary: "Open issue {title} in {owner}/{repo}"
    marker: {<<: *marker, create: true, null_if_empty: true}
    probe: &issues
      get: "/repos/{owner}/{repo}/issues?state=all&sort=created&direction=desc&per_page=100&since={since}"
      found: {status: 200, as: 201}
      settle: 2s
      scan: {<<: *scan, order: newest_first}

  comments.create: &comment
    <<: *write
    route: POST /repos/{owner}/{repo}/issues/{number}/comments
    summary: "Comment on {owner}/{repo}#{number}"
    marker: *marker
    probe: &comments
      get: "/repos/{owner}/{repo}/issues/{number}/comments?per_page=100&since={since}"
      found: {status: 200, as: 201}
      settle: 2s
      scan: {<<: *scan, order: oldest_first}

  pulls.create: &pull
    <<: *titled
    route: POST /repos/{owner}/{repo}/pulls
    summary: "Open pull request {title} in {owner}/{repo}"
    rejects_repeat: same_request # a pair of branches has only one open pull request
    # No `create`: a pull request made from an issue takes the issue's body.
    marker: *marker
    # The list omits some fields of the usual response, such as mergeable.
    probe: &pulls
      get: "/repos/{owner}/{repo}/pulls?state=all&sort=created&direction=desc&per_page=30"
      found: {status: 200, as: 201}
      settle: 2s
      scan: {<<: *scan, order: newest_first}

  # No `create` from here on. GitHub rejects most reviews without a body, and a release without one
  # shows generated notes or its commit's message. Nothing else ties such a write to its result: a
  # release for the tag, or an approval, may be someone else's or an earlier one.
  reviews.create: &review
    <<: *write
    route: POST /repos/{owner}/{repo}/pulls/{number}/reviews
    summary: "Review {owner}/{repo}#{number}"
    marker: *marker
    probe: &reviews
      get: "/repos/{owner}/{repo}/pulls/{number}/reviews?per_page=100"
      found: {status: 200, as: 200}
      settle: 2s
      scan: &undated {items: response, marker: /body, order: oldest_first, paging: link}

  reviews.submit:
    <<: *review
    route: POST /repos/{owner}/{repo}/pulls/{number}/reviews/{id}/events
    summary: "Submit a review of {owner}/{repo}#{number}"

  review_comments.create: &review_comment
    <<: *write
    route: POST /repos/{owner}/{repo}/pulls/{number}/comments
    summary: "Comment on the changes of {owner}/{repo}#{number}"
    marker: *marker
    probe: &review_comments
      get: "/repos/{owner}/{repo}/pulls/{number}/comments?sort=created&direction=asc&per_page=100&since={since}"
      found: {status: 200, as: 201}
      settle: 2s
      scan: {<<: *scan, order: oldest_first}

  review_comments.reply:
    <<: *review_comment
    route: POST /repos/{owner}/{repo}/pulls/{number}/comments/{id}/replies
    summary: "Reply to a review comment on {owner}/{repo}#{number}"

  releases.create: &release
    <<: *write
    route: POST /repos/{owner}/{repo}/releases
    summary: "Release {tag_name} of {owner}/{repo}"
    unknown_fields: keep
    fields:
      tag_name: {type: any}
    marker: {<<: *marker, max_length: 125000}
    # Only the list has drafts, and its created_at is the commit's date [1]. With `oldest_first`, the
    # first release that has the marker and the tag ends the scan.
    probe: &releases
      get: "/repos/{owner}/{repo}/releases?per_page=30"
      found: {status: 200, as: 201}
      settle: 2s
      scan: {<<: *undated, same: [/tag_name]}

  # A write to the old name of a renamed or transferred repository is redirected to these paths.
  issues.create_by_id:
    <<: *issue
    token: *redirected
    route: POST /repositories/{repository}/issues
    summary: "Open issue {title} in repository {repository}"
    probe:
      <<: *issues
      get: "/repositories/{repository}/issues?state=all&sort=created&direction=desc&per_page=100&since={since}"

  comments.create_by_id:
    <<: *comment
    token: *redirected
    route: POST /repositories/{repository}/issues/{number}/comments
    summary: "Comment on #{number} in repository {repository}"
    probe:
      <<: *comments
      get: "/repositories/{repository}/issues/{number}/comments?per_page=100&since={since}"

  pulls.create_by_id:
    <<: *pull
    token: *redirected
    route: POST /repositories/{repository}/pulls
    summary: "Open pull request {title} in repository {repository}"
    probe:
      <<: *pulls
      get: "/repositories/{repository}/pulls?state=all&sort=created&direction=desc&per_page=30"

  reviews.create_by_id: &review_by_id
    <<: *review
    token: *redirected
    route: POST /repositories/{repository}/pulls/{number}/reviews
    summary: "Review #{number} in repository {repository}"
    probe:
      <<: *reviews
      get: "/repositories/{repository}/pulls/{number}/reviews?per_page=100"

  reviews.submit_by_id:
    <<: *review_by_id
    route: POST /repositories/{repository}/pulls/{number}/reviews/{id}/events
    summary: "Submit a review of #{number} in repository {repository}"

  review_comments.create_by_id: &review_comment_by_id
    <<: *review_comment
    token: *redirected
    route: POST /repositories/{repository}/pulls/{number}/comments
    summary: "Comment on the changes of #{number} in repository {repository}"
    probe:
      <<: *review_comments
      get: "/repositories/{repository}/pulls/{number}/comments?sort=created&direction=asc&per_page=100&since={since}"

  review_comments.reply_by_id:
    <<: *review_comment_by_id
    route: POST /repositories/{repository}/pulls/{number}/comments/{id}/replies
    summary: "Reply to a review comment on #{number} in repository {repository}"

  releases.create_by_id:
    <<: *release
    token: *redirected
    route: POST /repositories/{repository}/releases
    summary: "Release {tag_name} of repository {repository}"
    probe:
      <<: *releases
      get: "/repositories/{repository}/releases?per_page=30"

  # The same writes through GraphQL [2], as gh [3] and the MCP server [4] make them. Both reject a
  # field that they did not select.
  issues.create_graphql:
    <<: *mutation
    mutation: createIssue
    summary: "Open issue {/input/title}"
    response: {reference: /data/createIssue/issue/id, resource: /data/createIssue/issue/url}
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on Repository { list: issues(first: 50, after: $after, orderBy: {field: CREATED_AT, direction: DESC}) { nodes { id fullDatabaseId number title body url createdAt } pageInfo { hasNextPage endCursor } } } } }"
      with: {id: "{/input/repositoryId}"}
      found:
        status: 200
        selected: true
        body: {data: {createIssue: {issue: "{result}", clientMutationId: "{request/input/clientMutationId}"}}}
      settle: 2s
      scan: *nodes

  comments.create_graphql:
    <<: *mutation
    mutation: addComment
    summary: "Comment on {/input/subjectId}"
    marker: {<<: *marker, at: /input/body}
    response: {resource: /data/addComment/commentEdge/node/url}
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on Issue { list: comments(first: 100, after: $after) { ...page } } ... on PullRequest { list: comments(first: 100, after: $after) { ...page } } } } fragment page on IssueCommentConnection { nodes { id body url createdAt } pageInfo { hasNextPage endCursor } }"
      with: {id: "{/input/subjectId}"}
      found:
        status: 200
        selected: true
        body: {data: {addComment: {commentEdge: {node: "{result}"}, clientMutationId: "{request/input/clientMutationId}"}}}
      settle: 2s
      scan: {<<: *nodes, order: oldest_first}

  pulls.create_graphql:
    <<: *mutation
    mutation: createPullRequest
    summary: "Open pull request {/input/title}"
    response:
      reference: /data/createPullRequest/pullRequest/id
      resource: /data/createPullRequest/pullRequest/url
    rejects_repeat: same_request
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on Repository { list: pullRequests(first: 50, after: $after, orderBy: {field: CREATED_AT, direction: DESC}) { nodes { id number title body url createdAt } pageInfo { hasNextPage endCursor } } } } }"
      with: {id: "{/input/repositoryId}"}
      found:
        status: 200
        selected: true
        body: {data: {createPullRequest: {pullRequest: "{result}", clientMutationId: "{request/input/clientMutationId}"}}}
      settle: 2s
      scan: *nodes

  reviews.create_graphql:
    <<: *review_mutation
    mutation: addPullRequestReview
    summary: "Review {/input/pullRequestId}"
    response:
      reference: /data/addPullRequestReview/pullRequestReview/id
      resource: /data/addPullRequestReview/pullRequestReview/url
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on PullRequest { list: reviews(first: 100, after: $after) { nodes { id fullDatabaseId body state url createdAt submittedAt } pageInfo { hasNextPage endCursor } } } } }"
      with: {id: "{/input/pullRequestId}"}
      found:
        status: 200
        selected: true
        body: {data: {addPullRequestReview: {pullRequestReview: "{result}", clientMutationId: "{request/input/clientMutationId}"}}}
      settle: 2s
      scan: {<<: *nodes, order: oldest_first}

  reviews.submit_graphql:
    <<: *review_mutation
    mutation: submitPullRequestReview
    summary: "Submit review {/input/pullRequestReviewId}"
    response:
      reference: /data/submitPullRequestReview/pullRequestReview/id
      resource: /data/submitPullRequestReview/pullRequestReview/url
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on PullRequestReview { pullRequest { list: reviews(first: 100, after: $after) { nodes { id fullDatabaseId body state url createdAt submittedAt } pageInfo { hasNextPage endCursor } } } } } }"
      with: {id: "{/input/pullRequestReviewId}"}
      found:
        status: 200
        selected: true
        body: {data: {submitPullRequestReview: {pullRequestReview: "{result}", clientMutationId: "{request/input/clientMutationId}"}}}
      settle: 2s
      scan: {<<: *sibling_nodes, marker: /body}

  review_comments.create_graphql:
    <<: *review_mutation
    mutation: addPullRequestReviewThread
    summary: "Comment in review {/input/pullRequestReviewId}"
    response: {reference: /data/addPullRequestReviewThread/thread/id}
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on PullRequestReview { pullRequest { list: reviewThreads(first: 100, after: $after) { nodes { id path line isResolved comments(first: 1) { nodes { id fullDatabaseId body path url createdAt } } } pageInfo { hasNextPage endCursor } } } } } }"
      with: {id: "{/input/pullRequestReviewId}"}
      found:
        status: 200
        selected: true
        body: {data: {addPullRequestReviewThread: {thread: "{result}", clientMutationId: "{request/input/clientMutationId}"}}}
      settle: 2s
      scan: {<<: *sibling_nodes, marker: /comments/nodes/0/body, created: /comments/nodes/0/createdAt}

  review_comments.reply_graphql:
    <<: *review_mutation
    mutation: addPullRequestReviewThreadReply
    summary: "Reply in thread {/input/pullRequestReviewThreadId}"
    response:
      reference: /data/addPullRequestReviewThreadReply/comment/id
      resource: /data/addPullRequestReviewThreadReply/comment/url
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on PullRequestReviewThread { list: comments(first: 100, after: $after) { nodes { id fullDatabaseId body path url createdAt } pageInfo { hasNextPage endCursor } } } } }"
      with: {id: "{/input/pullRequestReviewThreadId}"}
      found:
        status: 200
        selected: true
        body: {data: {addPullRequestReviewThreadReply: {comment: "{result}", clientMutationId: "{request/input/clientMutationId}"}}}
      settle: 2s
      scan: {<<: *nodes, order: oldest_first}

  discussions.create_graphql:
    <<: *mutation
    mutation: createDiscussion
    summary: "Open discussion {/input/title}"
    response:
      reference: /data/createDiscussion/discussion/id
      resource: /data/createDiscussion/discussion/url
    marker: {<<: *marker, at: /input/body}
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on Repository { list: discussions(first: 50, after: $after, orderBy: {field: CREATED_AT, direction: DESC}) { nodes { id databaseId number title body url createdAt } pageInfo { hasNextPage endCursor } } } } }"
      with: {id: "{/input/repositoryId}"}
      found:
        status: 200
        selected: true
        body: {data: {createDiscussion: {discussion: "{result}", clientMutationId: "{request/input/clientMutationId}"}}}
      settle: 2s
      scan: *nodes

  # A reply is listed only below its comment, so this scan does not find it.
  discussion_comments.create_graphql:
    <<: *mutation
    mutation: addDiscussionComment
    summary: "Comment on discussion {/input/discussionId}"
    response:
      reference: /data/addDiscussionComment/comment/id
      resource: /data/addDiscussionComment/comment/url
    marker: {<<: *marker, at: /input/body}
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on Discussion { list: comments(first: 100, after: $after) { nodes { id databaseId body url createdAt } pageInfo { hasNextPage endCursor } } } } }"
      with: {id: "{/input/discussionId}"}
      found:
        status: 200
        selected: true
        body: {data: {addDiscussionComment: {comment: "{result}", clientMutationId: "{request/input/clientMutationId}"}}}
      settle: 2s
      scan: {<<: *nodes, order: oldest_first}
