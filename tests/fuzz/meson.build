# One parser a target: fuzz_NAME.c defines LLVMFuzzerTestOneInput, corpus/NAME/ holds its
# inputs. To add one, add its name. Every build replays the corpora as ordinary tests; the
# option `fuzz` (clang) also builds fuzz_NAME with libFuzzer, over a library of its own that
# the sanitizers watch:
#   fuzz_json -max_total_time=60 WORK_FOLDER tests/fuzz/corpus/json
fuzz_targets = [
  'access_token',
  'answer',
  'backup_name',
  'carriers',
  'client_headers',
  'coding',
  'command',
  'config',
  'cookie',
  'cut_check',
  'date_format',
  'entry',
  'evidence',
  'form',
  'form_tree',
  'graphql',
  'header_digests',
  'host_config',
  'http',
  'import',
  'index_run',
  'json',
  'json_scan',
  'jwt',
  'marker',
  'marker_filter',
  'mcp',
  'mcp_http',
  'money',
  'multipart',
  'named_read',
  'note',
  'path',
  'preview',
  'proxy_request',
  'query',
  'reference',
  'refusal',
  'request_pattern',
  'response',
  'route',
  'rpc',
  'rules',
  'scan',
  'scenario',
  'server_link',
  'sse',
  'stream',
  'timestamp',
  'token',
  'trace',
  'url_credentials',
  'vault',
  'webhook',
  'witness',
]

foreach target : fuzz_targets
  test('fuzz ' + target,
    executable('replay_' + target, 'fuzz_' + target + '.c', 'replay_main.c',
      dependencies: [counterfoil_dep, quick_build]),
    args: [meson.current_source_dir() / 'corpus' / target],
    suite: 'fuzz')
endforeach

if is_fuzzing
  fuzz_watch = ['-fsanitize=fuzzer-no-link,address,undefined', '-fno-sanitize-recover=all']
  fuzz_library = static_library('counterfoil-fuzz', sources, commit_h,
    include_directories: include,
    dependencies: deps,
    gnu_symbol_visibility: 'hidden', # as in src/meson.build
    c_args: fuzz_watch)
  fuzzers = []
  foreach target : fuzz_targets
    fuzzers += executable('fuzz_' + target, 'fuzz_' + target + '.c',
      include_directories: include,
      dependencies: deps,
      link_with: fuzz_library,
      c_args: fuzz_watch,
      link_args: ['-fsanitize=fuzzer,address,undefined'])
  endforeach
  alias_target('fuzzers', fuzzers)
endif
