"""Version 2 files for a run's tests."""
import re

CONTENT = {'per': 'content'}
KEYED = {'undeclared': 'keyed'}
PASSING = {'undeclared': 'pass'}  # the gateway then adds `Via`, so an upstream can tell which requests it carried


def protect(shell, server, *routes, unique=CONTENT, upstream=(), **settings):
    """The options for a file that declares these routes of the server, by default POST /x."""
    routes = routes or ['POST /x']
    actions = {re.sub(r'\W+', '_', route).lower(): {'route': route, 'unique': unique} for route in routes}
    return declare(shell, server, actions, upstream, **settings)


def declare(shell, server, actions, upstream=(), **settings):
    """Likewise for any actions. A test's faults do not pause the server."""
    upstreams = {'default': {'url': server.url, 'pause': False, **dict(upstream)}}
    return shell.declare(**{'undeclared': 'record', 'upstreams': upstreams, 'actions': actions, **settings})


def tracker(shell, server, unique=CONTENT, path='/mcp', name='counterfoil', **settings):
    """Likewise for a remote MCP server, whose tool get_issue is a read."""
    return shell.declare(name, **{
        'upstreams': {'tracker': {'url': server.url + path, 'pause': False}},
        'mcp_servers': {'tracker': {'upstream': 'tracker', 'read': ['get_issue']}},
        'actions': {'create': {'tool': 'tracker/create_issue', 'unique': unique}}, **settings})
