# gitea: Gitea issues and comments (needs the server's URL)
# Hosts: gitea.com

# git clone and git fetch use POST but change nothing, and neither does rendering. The routes are
# in Gitea's API description, https://docs.gitea.com/api/.
reads:
  - POST /{owner}/{repo}/git-upload-pack
  - POST /api/v1/markdown
  - POST /api/v1/markdown/raw
  - POST /api/v1/markup

# Gitea has no idempotency keys, so each write gets a hidden HTML comment that a scan looks for.
# Both lists can prove absence. From the source at https://github.com/go-gitea/gitea:
# - Without a keyword, the issue list comes from the database and not from the search index
#   (modules/indexer/issues/indexer.go). It is sorted by creation time and ID, newest first, and
#   `since` filters by the last update (models/issues/issue_search.go).
# - The comments of an issue come from the database in one response, oldest first
#   (routers/api/v1/repo/issue_comment.go, models/issues/comment.go).
# A write that waits for a database lock still executes after its connection has closed (observed on
# Gitea 1.25 with SQLite). `settle` allows a minute for that; raise it if your database or a proxy
# can hold a request for longer.
# An item that is deleted before a scan sees it leaves no trace, and the write is sent again. The
# first scan therefore starts after a second. Set `consistent: false` to never resend.
actions:
  issues.create:
    route: POST /api/v1/repos/{owner}/{repo}/issues
    summary: "Open issue {title} in {owner}/{repo}"
    if_invalid: forward
    max_body: 8MiB
    unknown_fields: keep
    fields:
      title: {type: any}
      body: {type: any}
    response: {reference: /id, resource: /html_url}
    marker: {at: /body, append: "\n\n<!-- counterfoil:{marker} -->", create: true}
    probe:
      get: "/api/v1/repos/{owner}/{repo}/issues?state=all&type=issues&since={since}"
      found: {status: 200, as: 201}
      scan:
        items: response
        marker: /body
        same: [/title]
        created: /created_at
        updated: /updated_at
        order: newest_first
        margin: 1m
        paging: page
        parameter: page
        size_parameter: limit
        size: 50
        max_pages: 100
        consistent: true
      every: 1s
      settle: 1m

  comments.create:
    route: POST /api/v1/repos/{owner}/{repo}/issues/{number}/comments
    summary: "Comment on {owner}/{repo}#{number}"
    repeatable: true
    if_invalid: forward
    max_body: 8MiB
    unknown_fields: keep
    fields:
      body: {type: any}
    response: {reference: /id, resource: /html_url}
    marker: {at: /body, append: "\n\n<!-- counterfoil:{marker} -->"}
    probe:
      get: "/api/v1/repos/{owner}/{repo}/issues/{number}/comments?since={since}"
      found: {status: 200, as: 201}
      scan:
        items: response
        marker: /body
        created: /created_at
        updated: /updated_at
        order: oldest_first
        margin: 1m
        consistent: true
      every: 1s
      settle: 1m
