# In the order of hook_files in hooks.c.
sources += custom_target('hooks',
  input: files(
    '../../../hooks/node/hook.cjs',
    '../../../hooks/python/sitecustomize.py',
    '../../../hooks/python/_counterfoil/__init__.py',
    '../../../hooks/python/_counterfoil/bundles.py',
    '../../../hooks/python/_counterfoil/children.py',
    '../../../hooks/python/_counterfoil/connections.py',
    '../../../hooks/python/_counterfoil/elsewhere.py',
    '../../../hooks/python/_counterfoil/event_loops.py',
    '../../../hooks/python/_counterfoil/hosts.py',
    '../../../hooks/python/_counterfoil/leftover.py',
    '../../../hooks/python/_counterfoil/patching.py',
    '../../../hooks/python/_counterfoil/proxies.py',
    '../../../hooks/python/_counterfoil/sockets.py',
    '../../../hooks/python/_counterfoil/trust.py',
    '../../../hooks/python/_counterfoil/variables.py'),
  output: 'hook_texts.h',
  command: [files('../../../tools/embed-text'), '@INPUT@'],
  capture: true)

sources += files(
  'certificate.c',
  'child.c',
  'enclosing.c',
  'environment.c',
  'hooks.c',
  'link.c',
  'listener.c',
  'relay.c',
  'request.c',
  'roots.c',
  'tunnel.c')
