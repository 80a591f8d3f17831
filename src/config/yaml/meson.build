sources += files(
  'odd_space.c',
  'variables.c',
  'yaml.c',
  'yaml_alias.c')
