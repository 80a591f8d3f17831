foreach file : [
    'test_command.c',
    'test_suggest.c',
    'view/test_approval_view.c',
    'view/test_lock_view.c',
    'view/test_op_view.c',
    'view/test_table.c',
  ]
  subject = fs.stem(file).substring(5)
  test('cli ' + subject,
    executable('test_cli_' + subject, file, dependencies: [unit_dep, cli_dep]),
    suite: 'unit')
endforeach

test('cli manual',
  executable('test_cli_manual', 'test_manual.c', dependencies: unit_dep),
  args: [manual_yaml],
  suite: 'unit')
