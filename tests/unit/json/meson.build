foreach subject : ['canonical', 'number', 'pointer', 'read', 'scan', 'vectors', 'write']
  test('json ' + subject,
    executable('test_json_' + subject, 'test_' + subject + '.c', dependencies: unit_dep),
    env: {'COUNTERFOIL_SOURCE': meson.project_source_root()},
    suite: ['unit', 'pure'])
endforeach
