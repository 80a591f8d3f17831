# gitlab: GitLab issues, merge requests and comments: confirms by a hidden marker
# Hosts: gitlab.com
# Targets: /input/noteableId /input/projectPath /input/namespacePath
#
# For a self-managed instance, set its URL. GitLab does not promise that a list shows a write at
# once, so a missing marker proves nothing.
#
# Sources:
#   [1] issues.md, merge_requests.md, notes.md and oauth2.md in doc/api of GitLab's repository
#       (https://docs.gitlab.com/api/)
#   [2] npm package @gitbeaker/core: the routes of rendering and lint
#   [3] discussions.rb and draft_notes.rb in lib/api of that repository

upstreams:
  default:
    url: https://gitlab.com
    # Each of these adds a commit or a package file. A repeated merge is refused, so it needs no entry.
    creates:
      - PUT /api/v4/projects/{project}/repository/files/{path}
      - PUT /api/v4/projects/{project}/repository/submodules/{path}
      - PUT /api/v4/projects/{project}/packages/generic/{package}/{version}/{file}

graphql: [/api/graphql]

reads:
  - POST /api/v4/markdown
  - POST /api/v4/projects/{project}/ci/lint
  - POST /{namespace}/{project}/git-upload-pack
  # An access token must never be stored or replayed.
  - POST /oauth/token

# A comment in Markdown is not rendered. Near the length limit, the text is left alone.
x-marker: &marker {append: "\n\n<!-- counterfoil:{marker} -->", max_length: 1000000}

# No `create`: a missing description may come from a template or from the discussions to resolve [1].
# Such a write has no marker, so its lost response is not recovered.
x-described: &described
  if_invalid: forward
  max_body: 8MiB
  unknown_fields: keep
  fields:
    title: {type: any}
  response: {reference: /id, resource: /web_url}
  marker: {<<: *marker, at: /description, null_if_empty: true}

x-probe: &probe
  found: {status: 200, as: 201}
  settle: 2s

x-scan: &scan {items: response, created: /created_at, order: newest_first, paging: link}

x-note: &note
  if_invalid: forward
  max_body: 8MiB
  response: {reference: /id}
  marker: {<<: *marker, at: /body}

# Threads cannot be filtered or reversed. A thread's reply is listed in it, on one page [3].
x-threads: &threads
  items: response
  marker: /notes/0/body
  created: /notes/0/created_at
  order: oldest_first
  paging: link

x-replies: &replies {items: /notes, marker: /body, created: /created_at, order: oldest_first}

actions:
  issues.create:
    <<: *described
    route: POST /api/v4/projects/{project}/issues
    summary: "Open issue {title} in project {project}"
    probe:
      <<: *probe
      get: "/api/v4/projects/{project}/issues?scope=all&order_by=created_at&sort=desc&per_page=100&created_after={since}"
      scan: {<<: *scan, marker: /description}

  merge_requests.create:
    <<: *described
    route: POST /api/v4/projects/{project}/merge_requests
    summary: "Open merge request {title} in project {project}"
    rejects_repeat: same_request # a pair of branches has only one open merge request
    # One from a fork is listed in its target project. The list omits some fields, such as diff_refs.
    probe:
      <<: *probe
      prefer: "/api/v4/projects/{/target_project_id}/merge_requests?state=all&scope=all&order_by=created_at&sort=desc&per_page=100&created_after={since}"
      get: "/api/v4/projects/{project}/merge_requests?state=all&scope=all&order_by=created_at&sort=desc&per_page=100&created_after={since}"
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

  issue_threads.create:
    <<: *note
    route: POST /api/v4/projects/{project}/issues/{issue}/discussions
    summary: "Start a thread on issue {issue} in project {project}"
    probe:
      <<: *probe
      get: "/api/v4/projects/{project}/issues/{issue}/discussions?per_page=100"
      scan: *threads

  issue_threads.reply:
    <<: *note
    route: POST /api/v4/projects/{project}/issues/{issue}/discussions/{thread}/notes
    summary: "Reply on issue {issue} in project {project}"
    probe:
      <<: *probe
      get: "/api/v4/projects/{project}/issues/{issue}/discussions/{thread}"
      scan: *replies

  merge_request_threads.create:
    <<: *note
    route: POST /api/v4/projects/{project}/merge_requests/{request}/discussions
    summary: "Start a thread on merge request {request} in project {project}"
    probe:
      <<: *probe
      get: "/api/v4/projects/{project}/merge_requests/{request}/discussions?per_page=100"
      scan: *threads

  merge_request_threads.reply:
    <<: *note
    route: POST /api/v4/projects/{project}/merge_requests/{request}/discussions/{thread}/notes
    summary: "Reply on merge request {request} in project {project}"
    probe:
      <<: *probe
      get: "/api/v4/projects/{project}/merge_requests/{request}/discussions/{thread}"
      scan: *replies

  commit_threads.create:
    <<: *note
    route: POST /api/v4/projects/{project}/repository/commits/{commit}/discussions
    summary: "Start a thread on commit {commit} in project {project}"
    probe:
      <<: *probe
      get: "/api/v4/projects/{project}/repository/commits/{commit}/discussions?per_page=100"
      scan: *threads

  commit_threads.reply:
    <<: *note
    route: POST /api/v4/projects/{project}/repository/commits/{commit}/discussions/{thread}/notes
    summary: "Reply on commit {commit} in project {project}"
    probe:
      <<: *probe
      get: "/api/v4/projects/{project}/repository/commits/{commit}/discussions/{thread}"
      scan: *replies

  # The list has the caller's unpublished drafts, on one page and without dates [3].
  draft_notes.create:
    <<: *note
    route: POST /api/v4/projects/{project}/merge_requests/{request}/draft_notes
    summary: "Draft a comment on merge request {request} in project {project}"
    marker: {<<: *marker, at: /note}
    probe:
      <<: *probe
      get: "/api/v4/projects/{project}/merge_requests/{request}/draft_notes"
      scan: {items: response, marker: /note, order: oldest_first}
