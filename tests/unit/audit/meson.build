foreach subject : ['checkpoint', 'entry', 'proof', 'tiles', 'tree']
  test('audit ' + subject,
    executable('test_audit_' + subject, 'format/test_' + subject + '.c', 'format/vectors.c',
      dependencies: unit_dep),
    args: files('../../vectors/audit.json'),
    suite: 'unit')
endforeach

test('audit tree vectors',
  executable('test_audit_tree_vectors', 'format/test_tree_vectors.c', 'format/vectors.c',
    dependencies: unit_dep),
  env: {'COUNTERFOIL_SOURCE': meson.project_source_root()},
  suite: 'unit')

# Whole logs, in memory and in a folder.
test('audit verify',
  executable('test_audit_verify', 'verify/test_verify.c', 'verify/test_log.c',
    dependencies: unit_dep),
  suite: 'unit')

foreach subject : ['busy', 'pruned']
  test('audit verify ' + subject,
    executable('test_audit_verify_' + subject, 'verify/test_verify_' + subject + '.c',
      'verify/test_log.c', dependencies: unit_dep),
    suite: 'unit')
endforeach

test('audit verification',
  executable('test_audit_verification', 'verify/test_verification.c', 'verify/test_log.c',
    dependencies: unit_dep),
  suite: 'unit')

test('audit publisher',
  executable('test_audit_publisher', 'publish/test_publisher.c', dependencies: unit_dep),
  suite: 'unit')

test('audit witness',
  executable('test_audit_witness', 'format/test_witness.c', dependencies: unit_dep),
  suite: 'unit')
