# gitea: Gitea issues and comments (needs the server's URL)
# Hosts: gitea.com

# git clone and git fetch use POST but change nothing, and neither does rendering.
reads:
  - POST /{owner}/{repo}/git-upload-pack
  - POST /api/v1/markdown
  - POST /api/v1/markdown/raw
  - POST /api/v1/markup

actions:
  issues.create:
    route: POST /api/v1/repos/{owner}/{repo}/issues
    summary: "Open issue {title} in {owner}/{repo}"
    unknown_fields: keep
    fields:
      title: {type: any}
      body: {type: any}
    response: {reference: /id, resource: /html_url}

  comments.create:
    route: POST /api/v1/repos/{owner}/{repo}/issues/{number}/comments
    summary: "Comment on {owner}/{repo}#{number}"
    unknown_fields: keep
    fields:
      body: {type: any}
    response: {reference: /id, resource: /html_url}
