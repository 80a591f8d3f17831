"""Parts of version 2 files, and the options that give such a file to `counterfoil run`."""
from harness.mcp import Host

PER_CONTENT = {'unique': {'per': 'content'}}
SEGMENTS_MAX = 6


def every_post(upstream: str = 'default') -> dict[str, object]:
    """Actions that protect each POST by its content. A route has no wildcards, so each path length has one."""
    return {f'{upstream}.post{count}': {'route': 'POST /' + '/'.join(f'{{s{n}}}' for n in range(count)),
                                        'upstream': upstream, **PER_CONTENT} for count in range(SEGMENTS_MAX + 1)}


def tools(server: str, *names: str) -> dict[str, object]:
    """Actions that protect these tools by their arguments."""
    return {name: {'tool': f'{server}/{name}', **PER_CONTENT} for name in names}


def protecting(host: Host, *urls: str, **settings: object) -> tuple[object, ...]:
    """Every POST to these upstreams is protected by its content."""
    upstreams = {f'api{number}': {'url': url, 'timeout': '10m'} for number, url in enumerate(urls)}
    actions = {name: action for upstream in upstreams for name, action in every_post(upstream).items()}
    return host.configure(version=2, upstreams=upstreams, actions=actions, **settings)


def recording(host: Host, *names: str, undeclared: str = 'record') -> tuple[object, ...]:
    """These hosts are intercepted, and their writes are only recorded."""
    return *host.configure(version=2, undeclared=undeclared), *(word for name in names for word in ('--host', name))


def passing(host: Host, *names: str) -> tuple[object, ...]:
    """These hosts are intercepted. Unlike recorded requests, theirs get a `Via` header that shows it."""
    return recording(host, *names, undeclared='pass')
