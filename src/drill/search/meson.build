sources += files(
  'search_hit.c',
  'search_response.c',
  'search_runner.c',
  'search_text.c',
  'search_values.c',
)
