"""An installed program must execute a retried write once, and let a different write through."""
import contextlib
import http.client
import json
import re
import shutil

from harness.mcp import Client, outcome
from harness.upstream import Hold, held
from machine import HOST, SECONDS

CURL = 'curl --silent --show-error --fail --data'
WGET = 'wget -q -O - --post-data'
# Answers each request, and appends each tool call to a file.
SERVER = r'''
while read -r line; do
    case $line in *'"id"'*) ;; *) continue ;; esac
    id=${line#*'"id":'}
    case $line in
    *tools/call*) echo "$line" >>"$HOME/calls"; result='{"content": [{"type": "text", "text": "sent"}]}' ;;
    *tools/list*) result='{"tools": [{"name": "send", "inputSchema": {"type": "object"}}]}' ;;
    *) result='{"protocolVersion": "2025-11-25", "capabilities": {"tools": {}},
                "serverInfo": {"name": "mail", "version": "1"}}' ;;
    esac
    echo '{"jsonrpc": "2.0", "id":' "${id%%[,\}]*}, \"result\":" $result '}'
done
'''


def check_all(machine, upstream, post=CURL, shell=('sh',)):
    check_serve(machine, upstream, '--listen', '127.0.0.1:0', '--admin', '127.0.0.1:0', '--upstream', url(upstream))
    check_run(machine, upstream, post, shell)
    check_mcp(machine, upstream)
    with connect(machine, *machine.program, 'mcp', *declare(machine, upstream), '--name', 'mail', '--wrap', '--',
                 *shell, '-c', SERVER) as client:
        check_wrapped(machine, client, 'alice')


def declare(machine, upstream=None):
    """Writes the file of the runs and wrappers, and returns the options that select it."""
    per_content = {'unique': {'per': 'content'}}
    settings = {'version': 2, 'data': 'agent-data', 'mcp_servers': {'mail': {}},
                'actions': {'send': {'tool': 'mail/send', **per_content}}}
    if upstream:
        settings |= {'upstreams': {'default': {'url': url(upstream)}}, 'mcp': {'request': ['default']}}
        settings['actions'] |= {name: {'route': f'POST /{name}', **per_content} for name in ('run', 'mcp')}
    (machine.home / 'agent.yaml').write_text(json.dumps(settings))
    return '--config', 'agent.yaml'


def url(upstream):
    return f'https://{HOST}:{upstream.port}'


def bodies(upstream, path):
    return [json.loads(request.body) for request in upstream.seen(path)]


def serve(machine, *options):
    """Returns the process and the port."""
    process = machine.start(*machine.program, *options)
    return process, int(re.search(r':(\d+)', process.stdout.readline())[1])


def post(port, amount):
    with contextlib.closing(http.client.HTTPConnection('127.0.0.1', port, timeout=SECONDS)) as connection:
        connection.request('POST', '/serve', json.dumps({'amount': amount}),
                           {'Idempotency-Key': f'key-{amount}', 'Content-Type': 'application/json'})
        response = connection.getresponse()
        return response.status, response.read()


def check_serve(machine, upstream, *options):
    process, port = serve(machine, *(['serve', *options] if options else []))
    first, retry, other = [post(port, amount) for amount in (1, 1, 2)]
    assert first == retry != other and first[0] == other[0] == 201
    assert bodies(upstream, '/serve') == [{'amount': 1}, {'amount': 2}]
    machine.stop_gateways()
    assert process.wait(SECONDS) == 0


def check_run(machine, upstream, post, shell):
    """The agent is a shell. It kills its client while the upstream has the write, and sends it again without a key."""
    def say(line):
        agent.stdin.write(f'{line}; echo " status=$?"\n')
        return agent.stdout.readline()

    first, other = (f"{post} '{json.dumps({'amount': amount})}' {url(upstream)}/run" for amount in (1, 2))
    hold = Hold()
    upstream.plan('/run', held(hold))
    agent = machine.start(*machine.program, 'run', *declare(machine, upstream), '--', *shell)
    say(f'{first} & true')
    hold.wait_entered(SECONDS)
    assert say('kill $!; wait $!') == ' status=143\n'
    hold.release()
    replayed, created = say(first), say(other)
    assert replayed.endswith('} status=0\n') and created.endswith('} status=0\n') and replayed != created
    assert bodies(upstream, '/run') == [{'amount': 1}, {'amount': 2}]
    agent.stdin.write('exit 42\n')
    assert agent.wait(SECONDS) == 42
    machine.stop_gateways()


@contextlib.contextmanager
def connect(machine, *words):
    client = Client(machine.command(*words))
    try:
        client.send(id=0, method='initialize', params={
            'protocolVersion': '2025-11-25', 'capabilities': {}, 'clientInfo': {'name': 'test', 'version': '1'}})
        assert 'result' in json.loads(client.lines.get(timeout=SECONDS))  # npx may have to install first
        client.send(method='notifications/initialized')
        yield client
    finally:
        status = client.close()
    assert status == 0


def check_mcp(machine, upstream):
    with connect(machine, *machine.program, 'mcp', *declare(machine, upstream)) as client:
        results = [client.call('counterfoil_request', method='POST', path='/mcp', body={'amount': amount})
                   for amount in (1, 1, 2)]
    assert [outcome(result) for result in results] == ['created', 'possible-repeat', 'created']
    assert bodies(upstream, '/mcp') == [{'amount': 1}, {'amount': 2}]


def check_wrapped(machine, client, name):
    client.request('tools/list')
    results = [client.call('send', to=name, number=number) for number in (1, 1, 2)]
    assert [outcome(result) for result in results] == ['created', 'possible-repeat', 'created']
    assert (machine.home / 'calls').read_text().count(name) == 2


def check_mcp_install(machine, caches, upgrade):
    """`caches` are deleted after each installation. `upgrade` installs a program that ends with b'next'."""
    def install():
        machine.run(*machine.program, 'mcp', 'install', *declare(machine), file)
        for cache in caches:
            shutil.rmtree(machine.home / cache)
        entry = json.loads(file.read_text())['mcpServers']['mail']
        assert entry['command'] == str(copy)
        return entry['command'], *entry['args']

    file, copy = machine.home / 'mcp.json', machine.home / '.local/share/counterfoil/bin/counterfoil'
    file.write_text(json.dumps({'mcpServers': {'mail': {'command': 'sh', 'args': ['-c', SERVER]}}}))
    with connect(machine, *install()) as old:
        check_wrapped(machine, old, 'alice')
        assert not copy.read_bytes().endswith(b'next')
        upgrade()
        with connect(machine, *install()) as new:
            assert copy.read_bytes().endswith(b'next')
            check_wrapped(machine, new, 'bob')
        check_wrapped(machine, old, 'carol')
