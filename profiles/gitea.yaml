# gitea: Gitea issues, comments, pull requests, reviews and releases (needs the server's URL)
# Hosts: gitea.com
# Optional: /additions /deletions /changed_files
#
# The API may omit those three counts of a pull request (modules/structs/pull.go). Its list always
# does, so a recovered response lacks them.

upstreams:
  default:
    base_paths: ["/{subpath}"] # of ROOT_URL

# git clone and git fetch use POST but change nothing, and neither does rendering. The routes are
# in Gitea's API description, https://docs.gitea.com/api/.
reads:
  - POST /{owner}/{repo}/git-upload-pack
  - POST /api/v1/markdown
  - POST /api/v1/markdown/raw
  - POST /api/v1/markup

# Gitea has no idempotency keys, so each write gets a hidden HTML comment that a scan looks for.
# All lists but those of reviews can prove absence. From the source at https://github.com/go-gitea/gitea:
# - Without a keyword, the issue list comes from the database and not from the search index
#   (modules/indexer/issues/indexer.go). It is sorted by creation time and ID, newest first, and
#   `since` filters by the last update (models/issues/issue_search.go).
# - The comments of an issue come from the database in one response, oldest first
#   (routers/api/v1/repo/issue_comment.go, models/issues/comment.go).
# - Pull requests and releases also come from the database (models/issues/pull_list.go,
#   models/repo/release.go). Gitea refuses a second one for the same open branches or tag.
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

  pulls.create:
    route: POST /api/v1/repos/{owner}/{repo}/pulls
    summary: "Open pull request {title} in {owner}/{repo}"
    if_invalid: forward
    max_body: 8MiB
    unknown_fields: keep
    fields:
      title: {type: any}
    response: {reference: /id, resource: /html_url}
    marker: &marker {at: /body, append: "\n\n<!-- counterfoil:{marker} -->", create: true}
    probe:
      get: "/api/v1/repos/{owner}/{repo}/pulls?state=all"
      found: {status: 200, as: 201}
      absent: {ignore: [request/head, request/base]} # a date in a name does not date the item
      scan:
        <<: &pages
          items: response
          marker: /body
          paging: page
          parameter: page
          size_parameter: limit
          size: 50
          max_pages: 100
        same: [/title]
        created: /created_at
        updated: /updated_at
        order: newest_first
        margin: 1m
        consistent: true
      every: 1s
      settle: 1m

  # A review also carries its comments on the changes. Gitea stores those first, so a missing review
  # does not prove that nothing was written. No `create`: Gitea rejects most reviews without a body.
  reviews.create: &review
    route: POST /api/v1/repos/{owner}/{repo}/pulls/{number}/reviews
    summary: "Review {owner}/{repo}#{number}"
    if_invalid: forward
    max_body: 8MiB
    response: {reference: /id, resource: /html_url}
    marker: {<<: *marker, create: false}
    # No `created`: a new review continues a pending one, and keeps its date.
    probe:
      get: "/api/v1/repos/{owner}/{repo}/pulls/{number}/reviews"
      found: {status: 200, as: 200}
      scan: {<<: *pages, order: oldest_first}
      every: 1s
      settle: 2s

  reviews.submit:
    <<: *review
    route: POST /api/v1/repos/{owner}/{repo}/pulls/{number}/reviews/{id}
    summary: "Submit a review of {owner}/{repo}#{number}"

  # The list omits a reply in a pending review (routers/api/v1/repo/pull_review.go).
  review_comments.reply:
    <<: *review
    route: POST /api/v1/repos/{owner}/{repo}/pulls/{number}/comments/{id}/replies
    summary: "Reply to a review comment on {owner}/{repo}#{number}"
    probe:
      get: "/api/v1/repos/{owner}/{repo}/pulls/{number}/comments?since={since}"
      found: {status: 200, as: 201}
      scan: {<<: *pages, created: /created_at, order: oldest_first}
      every: 1s
      settle: 2s

  releases.create:
    route: POST /api/v1/repos/{owner}/{repo}/releases
    summary: "Release {tag_name} of {owner}/{repo}"
    if_invalid: forward
    max_body: 8MiB
    unknown_fields: keep
    fields:
      tag_name: {type: any}
    response: {reference: /id, resource: /html_url}
    marker: *marker
    # No `created`: the release of an existing tag has that tag's date. With `oldest_first`, the first
    # release that has the marker and the tag ends the scan.
    probe:
      get: "/api/v1/repos/{owner}/{repo}/releases"
      found: {status: 200, as: 201}
      absent: {ignore: [request/name, request/tag_message, request/target_commitish]}
      scan: {<<: *pages, same: [/tag_name], order: oldest_first, consistent: true}
      every: 1s
      settle: 1m
