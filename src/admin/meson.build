# In layer order: each part may include headers only from the parts above it.
sources += files('admin.h')

subdir('api')
subdir('access')
subdir('console')
subdir('monitoring')

sources += files(
  'admin.c',
  'files.c',
  'indexer.c')

# The console's pages and the API's description are part of the program.
console_pages = [
  'index.html', 'style.css', 'icon.svg', 'api.js', 'app.js', 'approvals.js', 'charts.js', 'dom.js',
  'operations.js', 'system.js', 'unknown.js', 'verification.js', 'bulk.js', 'list.js',
  'contents.js', 'proof.js', 'run_report.js', 'search.js', 'held.js', 'runs.js', 'resolve.js',
  'upstream_search.js', 'response_check.js',
  'keys.js', 'caps.js', 'notices.js',
]
embedded = {'openapi.json': files('../../docs/openapi.json')}
foreach page : console_pages
  embedded += {page: files('../../console/' + page)}
endforeach

embed_command = [files('../../tools/embed'), '@OUTPUT@']
embed_inputs = []
foreach name, file : embedded
  embed_command += name + '=@INPUT' + embed_inputs.length().to_string() + '@'
  embed_inputs += file
endforeach
sources += custom_target('console-files',
  output: 'console_files.c',
  input: embed_inputs,
  depend_files: files('../../tools/embed'),
  command: embed_command)
