"""Loads the start-up hook of `counterfoil run`, and then the user's own sitecustomize.

Every Python on the machine loads this file, and one that cannot parse it would print an error. So it is also valid
Python 2.
"""
import os
import sys

DIRECTORY = os.path.dirname(os.path.abspath(__file__))

# The bytecode goes to the hook's own directory, and saves each later process from compiling it.
USERS_CHOICE, sys.dont_write_bytecode = sys.dont_write_bytecode, False
try:
    if sys.version_info >= (3, 9):
        __import__('_counterfoil')
except Exception:
    pass
sys.dont_write_bytecode = USERS_CHOICE

# The user's sitecustomize takes this one's place. If there is none, `site` ignores the ImportError.
if DIRECTORY in sys.path:
    sys.path[:] = [entry for entry in sys.path if entry != DIRECTORY]
    THIS = sys.modules.pop('sitecustomize', None)  # Python 2 clears a module that has no reference
    __import__('sitecustomize')
