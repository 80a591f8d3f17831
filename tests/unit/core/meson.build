foreach file : [
    'command/test_action.c',
    'command/test_matcher.c',
    'command/test_money.c',
    'command/test_reference.c',
    'command/test_route.c',
    'command/test_timestamp.c',
    'fingerprint/test_coding.c',
    'fingerprint/test_fingerprint.c',
    'fingerprint/test_form.c',
    'fingerprint/test_media_type.c',
    'fingerprint/test_multipart.c',
    'fingerprint/test_path.c',
    'rules/test_alike.c',
    'rules/test_definition.c',
    'rules/test_downstream_key.c',
    'rules/test_marker_filter.c',
    'rules/test_mask.c',
    'rules/test_retry.c',
    'rules/test_new_items.c',
    'rules/test_scan_pager.c',
    'test_access_token.c',
    'test_backoff.c',
    'test_caller.c',
    'test_graphql_lexer.c',
    'test_inference.c',
    'test_operation.c',
    'test_outcome.c',
    'test_path_mask.c',
    'test_query.c',
    'test_redirect.c',
    'test_request_pattern.c',
    'test_secret.c',
    'test_text.c',
    'test_token.c',
    'test_webhook.c',
  ]
  subject = fs.stem(file).substring(5)
  test('core ' + subject, executable('test_core_' + subject, file,
      dependencies: unit_dep),
    suite: ['unit', 'pure'])
endforeach

# Commands and answers, of actions and values that a test declares in JSON.
foreach file : [
    'command/test_command.c',
    'command/test_command_schema.c',
    'rules/test_inquiry.c',
    'rules/test_response.c',
    'rules/test_template.c',
  ]
  subject = fs.stem(file).substring(5)
  test('core ' + subject, executable('test_core_' + subject, file, 'declare.c',
      dependencies: unit_dep),
    suite: ['unit', 'pure'])
endforeach

# The library that folds names is watched, and made to fail.
test('core rule_facts',
  executable('test_core_rule_facts', 'rules/test_rule_facts.c', 'declare.c',
    dependencies: unit_dep,
    link_args: '-Wl,--wrap=u8_casefold'),
  suite: ['unit', 'pure'])

test('core vectors',
  executable('test_core_fingerprint_vectors', 'fingerprint/test_fingerprint_vectors.c',
    dependencies: unit_dep),
  args: files('../../vectors/fingerprint.json'),
  suite: ['unit', 'pure'])

test('core command vectors',
  executable('test_core_command_vectors', 'command/test_command_vectors.c', 'declare.c',
    dependencies: unit_dep),
  args: files('../../vectors/fingerprint.json'),
  suite: ['unit', 'pure'])

test('core name',
  executable('test_core_name', 'test_name.c', dependencies: unit_dep),
  args: files('../../vectors/names.json', '../../vectors/secret-names.json'),
  suite: ['unit', 'pure'])
