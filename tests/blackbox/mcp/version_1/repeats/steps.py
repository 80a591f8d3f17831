"""Steps that the tests of repeat detection share."""
import json
import re

from harness.mcp import operation, outcome, text
from harness.waiting import eventually

NO_WAIT = {'io.counterfoil/wait': 0}
REPEATABLE, GUARDED = 'run_command', 'create_issue'
BOTH = [REPEATABLE, GUARDED]
HELD = 'possible-repeat'


def offer(host, *tools):
    """Adds tool definitions to the servers that start from now on."""
    (host.home / 'tools.json').write_text(json.dumps(tools))


def runs(host, tool):
    return sum(json.loads(line)['params']['name'] == tool for line in host.received('tools/call'))


def start(host, client, tool, **arguments):
    """Starts a call that runs until host.release(), and whose client no longer waits."""
    before = host.effects()
    id = operation(client.call(tool, meta=NO_WAIT, hold=1, **arguments))['id']
    eventually(lambda: host.effects() > before)
    return id


def wait_end(host, id):
    eventually(lambda: json.loads(host.run('op', 'show', id, '--json').stdout)['state'] in ('completed', 'failed'))


def lose(host, client, tool, **arguments):
    """Completes a call with hold=1 whose result reaches no client."""
    (host.home / 'release').unlink(missing_ok=True)
    id = start(host, client, tool, **arguments)
    host.release()
    wait_end(host, id)
    return id


def confirm(client, held):
    """Follows the advice in a held call's text."""
    assert outcome(held) == HELD and held['isError'] and 'structuredContent' not in held
    advice = re.search(r'call the tool (\S+) with operation: "(\w+)"', text(held))
    assert advice and advice[2] == operation(held)['id']
    return client.call(advice[1], operation=advice[2])


def again(held):
    return {'counterfoil_operation': operation(held)['id'], 'counterfoil_retry': 'again'}
