"""Loads the start-up hook of `counterfoil run`, and then the user's own sitecustomize.

A copy is installed as usercustomize, which Python finds only if another sitecustomize has taken this one's place.

Every Python on the machine loads this file, and one that cannot parse it would print an error. So it is also valid
Python 2.

The hook's modules get names in angle brackets instead of paths, which coverage tools skip. They all load now, because
the files may be out of reach later.
"""
import os
import sys

NAME = 'usercustomize' if __name__ == 'usercustomize' else 'sitecustomize'
DIRECTORY = os.path.dirname(os.path.abspath(__file__))
# Each imports only earlier ones.
MODULES = ('patching', 'hosts', 'variables', 'children', 'bundles', 'clients', 'sockets', 'resolvers',
           'tunnels', 'deferred', 'connections', 'trust', 'event_loops', '__init__')
IMPORTLIB = sys.modules.get('_frozen_importlib_external')  # importlib.machinery, without the cost of importing it

# The bytecode goes to the hook's own directory, and saves each later process from compiling it.
USERS_CHOICE, sys.dont_write_bytecode = sys.dont_write_bytecode, False
try:
    if sys.version_info >= (3, 9) and IMPORTLIB and '_counterfoil' not in sys.modules:
        for stem in MODULES:
            name = ('_counterfoil.' + stem).replace('.__init__', '')
            code = IMPORTLIB.SourceFileLoader(name, '%s/_counterfoil/%s.py' % (DIRECTORY, stem)).get_code(name)
            sys.modules['_imp']._fix_co_filename(code, '<%s>' % name)
            module = sys.modules[name] = type(sys)(name)
            module.__package__ = '_counterfoil'
            exec(code, vars(module))
except Exception:
    pass
sys.dont_write_bytecode = USERS_CHOICE

try:  # a .pth file may have started coverage.py before this file
    sys.modules['coverage'].Coverage.current()._collector.data.pop(os.path.realpath(__file__))
except Exception:
    pass

if DIRECTORY in sys.path:
    POSITION = sys.path.index(DIRECTORY)
    while DIRECTORY in sys.path:
        sys.path.remove(DIRECTORY)
    if IMPORTLIB and POSITION and IMPORTLIB.PathFinder.find_spec(NAME, sys.path[:POSITION]):
        # A tracing agent's sitecustomize came first and runs this one. An import would start the agent again.
        SPEC = IMPORTLIB.PathFinder.find_spec(NAME, sys.path[POSITION:])
        if SPEC and SPEC.loader:
            SPEC.loader.exec_module(__import__('importlib.util').util.module_from_spec(SPEC))
    else:
        # The user's sitecustomize takes this one's place. If there is none, the importer expects the ImportError.
        IS_IMPORTED = not IMPORTLIB or getattr(globals().get('__spec__'), '_initializing', False)
        if IS_IMPORTED or IMPORTLIB and IMPORTLIB.PathFinder.find_spec(NAME):
            THIS = sys.modules.pop(NAME, None)  # Python 2 clears a module that has no reference
            __import__(NAME)
