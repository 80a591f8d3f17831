sources = []
subdir('base')
subdir('json')
subdir('core')
subdir('vault')
subdir('audit')
subdir('store')
subdir('auth')
subdir('config')
subdir('http')
subdir('net')
subdir('gate')
subdir('admin')
subdir('attach')
subdir('proxy')
subdir('mcp')
subdir('sandbox')
subdir('client')
subdir('drill')

sources += custom_target('vendor-facts',
  input: files('vendor_facts/bots.txt', 'vendor_facts/headers.txt', 'vendor_facts/models.txt',
    'vendor_facts/prefixes.txt', 'vendor_facts/result_fields.txt', 'vendor_facts/sdks.txt'),
  output: 'vendor_facts.h',
  command: [files('../tools/embed-vendor-facts'), '@INPUT@'],
  capture: true)

libcounterfoil = static_library('counterfoil-core', sources, commit_h,
  include_directories: include,
  dependencies: deps,
  c_args: [fuzz_coverage, '-DCOUNTERFOIL_VERSION="' + meson.project_version() + '"'],
  gnu_symbol_visibility: 'hidden')

counterfoil_dep = declare_dependency(
  link_with: libcounterfoil,
  include_directories: include,
  dependencies: deps)

subdir('cli')

# The library for callers: of the folders above it takes only the objects that it uses.
libcounterfoil_shared = shared_library('counterfoil',
  files('client/library.c', 'client/library_err.c'),
  version: meson.project_version(),
  soversion: '0',
  c_args: '-DCOUNTERFOIL_VERSION="' + meson.project_version() + '"',
  include_directories: [include, public_include],
  link_with: libcounterfoil,
  dependencies: library_deps,
  link_args: '-Wl,--version-script=' + meson.current_source_dir() / 'client/library.map',
  link_depends: files('client/library.map'),
  install: true)
alias_target('library', libcounterfoil_shared)

import('pkgconfig').generate(
  name: 'counterfoil',
  description: 'HTTP writes that are safe to retry, with durable idempotency keys',
  version: meson.project_version(),
  libraries: '-L${libdir} -lcounterfoil')
