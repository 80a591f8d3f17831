# Gitea: create each issue once, although Gitea has no idempotency keys.
#
#   counterfoil serve --config examples/gitea.yaml
#
# Callers send their own Gitea token. docs/guide/sdks.md shows the Octokit setup.
# Set Gitea's ROOT_URL to the gateway's address, so that URLs in response bodies name the gateway.

upstreams:
  default: {url: "http://127.0.0.1:3000"}

# git clone and git fetch use POST but change nothing.
reads: ["POST /{owner}/{repo}/git-upload-pack"]

actions:
  issues.create:
    route: POST /api/v1/repos/{owner}/{repo}/issues
    summary: "Open issue {title} in {owner}/{repo}"
    unknown_fields: keep
    fields:
      title: {type: string, required: true, min_length: 1, max_length: 255}
      body: {type: string}

    # The title identifies the issue, so include the ID of the alert or event in it.
    # Gitea ignores case in owner and repository names. The rule applies across all callers' tokens.
    unique: {by: [owner, repo, title], ignore_case: [owner, repo], scope: global, for: forever}
    response: {reference: /id, resource: /html_url}

    # After a lost response, search for the issue. A hit with another title or body is not a match.
    # There is no `absent` rule: the search index lags and an issue can be renamed, so an empty
    # result proves nothing. An issue that is never found stays unknown until an operator resolves it.
    probe:
      get: "/api/v1/repos/{owner}/{repo}/issues?state=all&type=issues&q={title}"
      found: {status: 200, at: /0, as: 201}
