sources += files(
  'variables.c',
  'yaml.c',
  'yaml_alias.c')
