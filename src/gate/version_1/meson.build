sources += files(
  'aws_request.c',
  'call_routes.c',
  'call_trace.c',
  'former_digests.c',
  'keyless.c',
  'recent_writes.c',
  'request_digests.c',
  'request_key.c',
  'request_kind.c',
  'task_exception.c',
  'task_write.c')
