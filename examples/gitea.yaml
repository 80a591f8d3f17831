# Gitea: one issue per title, although Gitea has no idempotency keys.
#
#   counterfoil serve --config examples/gitea.yaml
#
# Callers send their own Gitea token. docs/guide/clients.md shows the Octokit setup.
# Set Gitea's ROOT_URL to the gateway's address, so that URLs in response bodies name the gateway.

version: 2

# Each Gitea token is an account. Use `from: key` if they are rotated.
accounts: {from: credential}

upstreams:
  # The profile recovers lost issues and comments. `counterfoil config profiles gitea` prints it.
  default: {url: "http://127.0.0.1:3000", profile: gitea}

# Reject a write that matches no action. By default it would be sent on every retry.
undeclared: deny

actions:
  issues.create:
    fields:
      title: {type: string, required: true}
    # The title identifies the issue, so include the ID of the alert or event in it.
    # Gitea ignores case in owner and repository names. The rule applies across all callers' tokens.
    unique: {by: [owner, repo, title], ignore_case: [owner, repo], for: forever}
    # A retry may reword the text. It gets the first issue.
    may_differ: [body]

  # Naming the profile's other actions allows them. Each needs an idempotency key.
  comments.create: {}
  pulls.create: {}
  reviews.create: {}
  reviews.submit: {}
  releases.create: {}

  # These edits only set values, so they are safe to repeat.
  issues.edit: {route: "PATCH /api/v1/repos/{owner}/{repo}/issues/{number}", natural: true}
  issues.label: {route: "POST /api/v1/repos/{owner}/{repo}/issues/{number}/labels", natural: true}
  comments.edit: {route: "PATCH /api/v1/repos/{owner}/{repo}/issues/comments/{id}", natural: true}
  pulls.edit: {route: "PATCH /api/v1/repos/{owner}/{repo}/pulls/{number}", natural: true}
