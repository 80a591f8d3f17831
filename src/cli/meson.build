cli_sources = files(
  'command.c',
  'data_place.c',
  'found_file.c',
  'installed_file.c',
  'local_gateway.c',
  'serve_store.c',
  'store_choice.c',
  'suggest.c')

subdir('view')
subdir('admin')
subdir('audit')
subdir('call')
subdir('op')
subdir('data')
subdir('serve')
subdir('drill')
subdir('init')
subdir('mcp')
subdir('mcp_init')

# The commands are a library of their own, so that unit tests can take their pieces.
libcli = static_library('counterfoil-cli', cli_sources,
  c_args: '-DCOUNTERFOIL_VERSION="' + meson.project_version() + '"',
  dependencies: counterfoil_dep)

cli_dep = declare_dependency(
  link_with: libcli,
  dependencies: counterfoil_dep)

sanitizer_support = (get_option('b_sanitize') == 'thread' ?
  files('../../tests/fault/visible_close.c') : [])

counterfoil = executable('counterfoil', files('main.c'), commit_h, sanitizer_support,
  c_args: '-DCOUNTERFOIL_VERSION="' + meson.project_version() + '"',
  dependencies: cli_dep,
  link_args: musl_link_args,
  install: true)

# Used by docs/man while building; not installed.
manual_writer = executable('manual', files('manual.c'), dependencies: counterfoil_dep)
