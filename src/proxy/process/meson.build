sources += custom_target('hooks',
  input: files('../../../hooks/node/hook.cjs', '../../../hooks/python/sitecustomize.py'),
  output: 'hook_texts.h',
  command: [files('../../../tools/embed-text'), '@INPUT@'],
  capture: true)

sources += files(
  'certificate.c',
  'child.c',
  'contacts.c',
  'environment.c',
  'hooks.c',
  'link.c',
  'listener.c',
  'npm.c',
  'relay.c',
  'request.c',
  'roots.c',
  'tunnel.c')
