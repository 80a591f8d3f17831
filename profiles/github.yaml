# github: GitHub issues, comments and pull requests: confirms by a hidden marker, never resends
# Hosts: api.github.com
#
# GitHub has no idempotency keys and does not promise that a list shows a write at once, so a
# missing marker proves nothing.
#
# Sources:
#   [1] GitHub's REST API description, in npm package @octokit/openapi-types 29.0.1
#   [2] GitHub's GraphQL schema, https://github.com/octokit/graphql-schema
#   [3] https://github.com/cli/cli, api/queries_*.go: the mutations that gh sends

upstreams:
  default:
    url: https://api.github.com

graphql: [/graphql]

reads:
  - POST /markdown
  - POST /markdown/raw
  - POST /repos/{owner}/{repo}/releases/generate-notes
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

x-mutation: &mutation
  route: POST /graphql
  if_invalid: forward
  unknown_fields: keep
  fields:
    input: {type: any}
  marker: {<<: *marker, at: /input/body, create: true}

x-nodes: &nodes
  items: /data/node/list/nodes
  marker: /body
  created: /createdAt
  order: newest_first
  paging: cursor
  parameter: /after
  cursor: /data/node/list/pageInfo/endCursor
  more: /data/node/list/pageInfo/hasNextPage

actions:
  issues.create:
    <<: *titled
    route: POST /repos/{owner}/{repo}/issues
    summary: "Open issue {title} in {owner}/{repo}"
    marker: {<<: *marker, create: true}
    probe:
      get: "/repos/{owner}/{repo}/issues?state=all&sort=created&direction=desc&per_page=100&since={since}"
      found: {status: 200, as: 201}
      settle: 2s
      scan: {<<: *scan, order: newest_first}

  comments.create:
    <<: *write
    route: POST /repos/{owner}/{repo}/issues/{number}/comments
    summary: "Comment on {owner}/{repo}#{number}"
    repeatable: true
    marker: *marker
    probe:
      get: "/repos/{owner}/{repo}/issues/{number}/comments?per_page=100&since={since}"
      found: {status: 200, as: 201}
      settle: 2s
      scan: {<<: *scan, order: oldest_first}

  pulls.create:
    <<: *titled
    route: POST /repos/{owner}/{repo}/pulls
    summary: "Open pull request {title} in {owner}/{repo}"
    # No `create`: a pull request made from an issue takes the issue's body.
    marker: *marker
    # The list omits some fields of the usual response, such as mergeable.
    probe:
      get: "/repos/{owner}/{repo}/pulls?state=all&sort=created&direction=desc&per_page=30"
      found: {status: 200, as: 201}
      settle: 2s
      scan: {<<: *scan, order: newest_first}

  # The same writes through GraphQL [2], as gh makes them [3].
  issues.create_graphql:
    <<: *mutation
    mutation: createIssue
    summary: "Open issue {/input/title}"
    response: {reference: /data/createIssue/issue/id, resource: /data/createIssue/issue/url}
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on Repository { list: issues(first: 50, after: $after, orderBy: {field: CREATED_AT, direction: DESC}) { nodes { id number title body url createdAt } pageInfo { hasNextPage endCursor } } } } }"
      with: {id: "{/input/repositoryId}"}
      found: {status: 200, body: {data: {createIssue: {issue: "{result}"}}}}
      settle: 2s
      scan: *nodes

  comments.create_graphql:
    <<: *mutation
    mutation: addComment
    summary: "Comment on {/input/subjectId}"
    repeatable: true
    marker: {<<: *marker, at: /input/body}
    response: {resource: /data/addComment/commentEdge/node/url}
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on Issue { list: comments(first: 100, after: $after) { ...page } } ... on PullRequest { list: comments(first: 100, after: $after) { ...page } } } } fragment page on IssueCommentConnection { nodes { id body url createdAt } pageInfo { hasNextPage endCursor } }"
      with: {id: "{/input/subjectId}"}
      # Only the URL, because gh rejects a field that it did not select.
      found: {status: 200, body: {data: {addComment: {commentEdge: {node: {url: "{result/url}"}}}}}}
      settle: 2s
      scan: {<<: *nodes, order: oldest_first}

  pulls.create_graphql:
    <<: *mutation
    mutation: createPullRequest
    summary: "Open pull request {/input/title}"
    response:
      reference: /data/createPullRequest/pullRequest/id
      resource: /data/createPullRequest/pullRequest/url
    # As for "No commits between", in recorded responses. A retry is harmless, because GitHub allows
    # only one open pull request for a pair of branches.
    failed_when: [{at: /errors/0/type, is: UNPROCESSABLE}]
    probe:
      post: /graphql
      query: "query($id: ID!, $after: String) { node(id: $id) { ... on Repository { list: pullRequests(first: 50, after: $after, orderBy: {field: CREATED_AT, direction: DESC}) { nodes { id number title body url createdAt } pageInfo { hasNextPage endCursor } } } } }"
      with: {id: "{/input/repositoryId}"}
      found: {status: 200, body: {data: {createPullRequest: {pullRequest: "{result}"}}}}
      settle: 2s
      scan: *nodes
