foreach file : [
    'check/test_approvals.c',
    'check/test_errors.c',
    'check/test_fixes.c',
    'check/test_inboxes.c',
    'check/test_notify.c',
    'check/test_reports.c',
    'check/test_rules.c',
    'openapi/test_import.c',
    'profiles/test_digests.c',
    'settings/test_actions.c',
    'settings/test_indexes.c',
    'settings/test_named.c',
    'settings/test_patterns.c',
    'settings/test_schema.c',
    'settings/test_settings.c',
    'settings/test_spellings.c',
    'settings/test_values.c',
  ]
  subject = fs.stem(file).substring(5)
  test('config ' + subject,
    executable('test_config_' + subject, file, dependencies: unit_dep),
    env: {'EXAMPLES': meson.project_source_root() / 'examples'},
    suite: 'unit')
endforeach
