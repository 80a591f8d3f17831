# jira: Jira Cloud issues and comments: confirms by a property, never resends (needs a URL)
# Hosts: *.atlassian.net, api.atlassian.com
# Targets: /fields/project/key /fields/project/id
#
# The URL is https://SITE.atlassian.net, or https://api.atlassian.com for OAuth. Search results can
# lag, so a missing marker proves nothing. Rate limits have status 429, which needs no setting.
#
# Sources:
#   [1] The Jira Cloud REST API reference, as reproduced in the types of npm package jira.js 6.2.0
#   [2] https://support.atlassian.com/jira-software-cloud/docs/jql-functions/: currentUser() applies
#       to the field creator (checked against quotations of that page)
#   [3] https://jira.atlassian.com/browse/JSD-1261, as cited by clients that list comments with
#       expand=properties. [1] documents that option only for comments that are fetched by ID.

upstreams:
  default:
    base_paths: ["/ex/jira/{cloud}"]

reads:
  - POST /rest/api/{version}/search/jql
  - POST /rest/api/{version}/search/approximate-count
  - POST /rest/api/{version}/issue/bulkfetch
  - POST /rest/api/{version}/changelog/bulkfetch
  - POST /rest/api/{version}/comment/list
  - POST /rest/api/{version}/worklog/list
  - POST /rest/api/{version}/jql/match
  - POST /rest/api/{version}/jql/parse
  - POST /rest/api/{version}/permissions/check
  - POST /rest/api/{version}/search
  - POST /rest/api/{version}/issue/{issue}/changelog/list
  - POST /rest/api/{version}/issue/watching

actions:
  issues.create:
    route: POST /rest/api/{version}/issue
    summary: "Open issue {/fields/summary}"
    if_invalid: forward
    unknown_fields: keep
    fields:
      fields: {type: any}
    response: {reference: /key, resource: /self}
    # Unlike a label, a property is invisible and needs no field on the create screen.
    marker: &marker {at: /properties, add: {key: counterfoil, value: {id: "{marker}"}}, create: true}
    probe:
      post: /rest/api/3/search/jql
      with:
        jql: creator = currentUser() ORDER BY created DESC
        fields: [created]
        properties: [counterfoil]
        maxResults: 100
      found:
        status: 200
        as: 201
        body: {id: "{result/id}", key: "{result/key}", self: "{result/self}"}
      settle: 5s
      scan:
        items: /issues
        marker: /properties
        created: /fields/created
        order: newest_first
        paging: cursor
        parameter: /nextPageToken
        cursor: /nextPageToken

  comments.create:
    route: POST /rest/api/{version}/issue/{issue}/comment
    summary: "Comment on {issue}"
    if_invalid: forward
    response: {reference: /id, resource: /self}
    marker: *marker
    # The write's version decides whether the body is a text (2) or a document (3).
    probe:
      get: "/rest/api/{version}/issue/{issue}/comment?orderBy=-created&expand=properties" # [3]
      found: {status: 200, as: 201}
      settle: 2s
      scan:
        items: /comments
        marker: /properties
        created: /created
        order: newest_first
        paging: offset
        parameter: startAt
        size_parameter: maxResults
        size: 100
