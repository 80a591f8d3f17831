# Gitea: one issue per title, although Gitea has no idempotency keys.
#
#   counterfoil serve --config examples/gitea.yaml
#
# Callers send their own Gitea token. docs/guide/sdks.md shows the Octokit setup.
# Set Gitea's ROOT_URL to the gateway's address, so that URLs in response bodies name the gateway.

upstreams:
  # The profile recovers lost issues and comments. `counterfoil config profiles gitea` prints it.
  default: {url: "http://127.0.0.1:3000", profile: gitea}

actions:
  issues.create:
    fields:
      title: {type: string, required: true}
    # The title identifies the issue, so include the ID of the alert or event in it.
    # Gitea ignores case in owner and repository names. The rule applies across all callers' tokens.
    unique: {by: [owner, repo, title], ignore_case: [owner, repo], scope: global, for: forever}
