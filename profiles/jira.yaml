# jira: Jira Cloud issues: confirms by an issue property, never resends (needs a URL)
# Hosts: *.atlassian.net
#
# The URL is https://SITE.atlassian.net. Search results can lag, so a missing marker proves nothing.
#
# Sources:
#   [1] The Jira Cloud REST API reference, as reproduced in the types of npm package jira.js 6.2.0
#   [2] https://support.atlassian.com/jira-software-cloud/docs/jql-functions/: currentUser() applies
#       to the field creator (checked against quotations of that page)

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
    marker: {at: /properties, add: {key: counterfoil, value: {id: "{marker}"}}, create: true}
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

  # The documented list of comments has no properties, so a lost response is not recovered.
  comments.create:
    route: POST /rest/api/{version}/issue/{issue}/comment
    summary: "Comment on {issue}"
    if_invalid: forward
    repeatable: true
    response: {reference: /id, resource: /self}
