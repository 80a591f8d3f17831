sources += files(
  'names.c',
  'place.c',
  'scenario.c',
  'scenario_check.c',
  'scenario_table.c',
  'scenario_value.c')
