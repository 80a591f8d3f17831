# github: GitHub issues, comments and pull requests: confirms by a hidden marker, never resends
# Hosts: api.github.com
#
# GitHub has no idempotency keys and does not promise that a list shows a write at once, so a
# missing marker proves nothing.
#
# Source: GitHub's REST API description, in npm package @octokit/openapi-types 29.0.1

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
