"""What the black-box tests stand on: an upstream, a gate, a client, an nginx, certificates."""
import os

# If the tests themselves run in a container, it outlives their commands.
os.environ['COUNTERFOIL_KEEP_GATEWAY'] = '1'
