# One parser a target: fuzz_NAME.c defines LLVMFuzzerTestOneInput, corpus/NAME/ holds its
# inputs. To add one, add its name. Every build replays the corpora as ordinary tests; the
# option `fuzz` (clang) also builds fuzz_NAME with libFuzzer:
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
  'mesh_identity',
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
  'named_write',
  'response',
  'route',
  'rpc',
  'rules',
  'scan',
  'scenario',
  'server_link',
  'sse',
  'stream',
  'supplied_response',
  'task_marker',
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
  fuzzers = []
  foreach target : fuzz_targets
    fuzzers += executable('fuzz_' + target, 'fuzz_' + target + '.c',
      dependencies: [counterfoil_dep, quick_build],
      c_args: fuzz_coverage,
      link_args: '-fsanitize=fuzzer')
  endforeach
  alias_target('fuzzers', fuzzers)
endif
