# gitlab: GitLab issues and comments: confirms by a hidden marker, never resends
# Hosts: gitlab.com
#
# For a self-managed instance, set its URL. GitLab does not promise that a list shows a write at
# once, so a missing marker proves nothing.
#
# Sources: issues.md, notes.md and oauth2.md in doc/api of GitLab's repository
# (https://docs.gitlab.com/api/), and npm package @gitbeaker/core for the rendering and lint routes

upstreams:
  default:
    url: https://gitlab.com

graphql: [/api/graphql]

reads:
  - POST /api/v4/markdown
  - POST /api/v4/projects/{project}/ci/lint
  - POST /{namespace}/{project}/git-upload-pack
  # An access token must never be stored or replayed.
  - POST /oauth/token

# A comment in Markdown is not rendered. Near the length limit, the text is left alone.
x-marker: &marker {append: "\n\n<!-- counterfoil:{marker} -->", max_length: 1000000}

x-probe: &probe
  found: {status: 200, as: 201}
  settle: 2s

x-scan: &scan {items: response, created: /created_at, order: newest_first, paging: link}

x-note: &note
  if_invalid: forward
  repeatable: true
  max_body: 8MiB
  response: {reference: /id}
  marker: {<<: *marker, at: /body}

actions:
  issues.create:
    route: POST /api/v4/projects/{project}/issues
    summary: "Open issue {title} in project {project}"
    if_invalid: forward
    max_body: 8MiB
    unknown_fields: keep
    fields:
      title: {type: any}
    response: {reference: /id, resource: /web_url}
    marker: {<<: *marker, at: /description, create: true}
    probe:
      <<: *probe
      get: "/api/v4/projects/{project}/issues?scope=all&order_by=created_at&sort=desc&per_page=100&created_after={since}"
      scan: {<<: *scan, marker: /description}

  issue_notes.create:
    <<: *note
    route: POST /api/v4/projects/{project}/issues/{issue}/notes
    summary: "Comment on issue {issue} in project {project}"
    probe:
      <<: *probe
      get: "/api/v4/projects/{project}/issues/{issue}/notes?order_by=created_at&sort=desc&per_page=100"
      scan: {<<: *scan, marker: /body}

  merge_request_notes.create:
    <<: *note
    route: POST /api/v4/projects/{project}/merge_requests/{request}/notes
    summary: "Comment on merge request {request} in project {project}"
    probe:
      <<: *probe
      get: "/api/v4/projects/{project}/merge_requests/{request}/notes?order_by=created_at&sort=desc&per_page=100"
      scan: {<<: *scan, marker: /body}
