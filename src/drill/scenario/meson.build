sources += files(
  'names.c',
  'place.c',
  'sample.c',
  'sample_pattern.c',
  'scenario.c',
  'scenario_check.c',
  'scenario_table.c',
  'scenario_value.c')
