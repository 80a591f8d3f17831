sources += files(
  'access_token.c',
  'backoff.c',
  'caller.c',
  'graphql.c',
  'graphql_response.c',
  'grpc_web.c',
  'nearest.c',
  'operation.c',
  'operation_id.c',
  'outcome.c',
  'redirect.c',
  'query.c',
  'secret.c',
  'secret_field.c',
  'text.c',
  'token.c',
  'webhook.c')

subdir('fingerprint')
subdir('command')
subdir('rules')
