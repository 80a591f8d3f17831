# Append only: a released migration is never edited.
migrations = files(
  'schema/001_store.sql',
  'schema/002_cluster.sql',
  'schema/003_services.sql',
  'schema/004_migration.sql',
  'schema/005_release_0_3.sql',
  'schema/006_repeat_digests.sql',
  'schema/007_release_0_11.sql',
)

sources += custom_target('postgres-schema',
  input: ['schema/compatibility.sql', migrations],
  output: 'postgres_schema.h',
  command: [files('../../../tools/embed-text'), '@INPUT@'],
  capture: true)

sources += files(
  'cache.c',
  'connection.c',
  'engine.c',
  'hosts.c',
  'intake.c',
  'list.c',
  'list_related.c',
  'load.c',
  'names.c',
  'owner.c',
  'prefetch.c',
  'replication.c',
  'rows_operation.c',
  'rows_rule.c',
  'rows_uncached.c',
  'scan.c',
  'schema.c',
  'search.c',
  'sweep.c',
  'tables.c',
  'upgrade.c',
  'value.c',
  'writer.c',
)
