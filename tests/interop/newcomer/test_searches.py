"""Real programs get from `init --search` to a passing strict drill. Each checks the responses that it gets."""
import pathlib

from harness.drilled import command_of
from harness.gate import BINARY, ROOT
from servers import Server, installed
from test_amtool import Alertmanager

HERE = pathlib.Path(__file__).parent
BIN = HERE.parent / 'node_modules' / '.bin'
ENTITIES = ['--protect', 'tool:create_entities by /entities/0/name',
            '--search', 'tool:open_nodes {"names": ["{/entities/0/name}"]}']
ORDER = '''post /orders '{"ref": "A-1001", "amount": 49}' | jq -es '.[0].id'
API=$MAIL post /api/v1/send '{"From": {"Email": "shop@example.com"}, "To": [{"Email": "buyer@example.com"}],
  "Subject": "Order A-1001 has shipped", "Text": "It arrives tomorrow."}' | jq -es '.[0].ID'
'''


class Program(Server):
    """`{port}` in its command is its port."""

    def __init__(self, user, *command):
        self.user, self.command = user, command

    def start(self):
        self.host = f'127.0.0.1:{self.port}'
        self.url = f'http://{self.host}'
        self.spawn(*[str(word).format(port=self.port) for word in self.command], cwd=self.user.home,
                   env=self.user.variables)


def test_amtool_with_alertmanager(user):
    """Go programs use no proxy for `localhost` or a loopback address. Expired silences stay listed."""
    with Alertmanager() as server:
        host, amtool = f'am.localhost:{server.port}', installed('amtool')
        (user.home / 'ticket').write_text('OPS-17')
        script = (f'id=$({amtool} --alertmanager.url=http://{host} silence add ticket=$(cat ticket) -a agent -c work)\n'
                  'test -n "$id"')
        cases = user.init_and_drill(
            ['--host', host, '--protect', 'POST /api/v2/silences by /matchers/0/value', '--may-differ',
             'startsAt,endsAt', '--search', 'GET /api/v2/silences?filter=ticket={/matchers/0/value}'],
            command_of(script), reset='echo OPS-$$ >ticket',
            check=f'curl -fs "127.0.0.1:{server.port}/api/v2/silences?filter=ticket=$(cat ticket)" | jq -e length==1')
        assert len(server.silences()) == 3 + cases == 9


def test_script_with_json_server_and_mailpit(user):
    (user.home / 'db.json').write_text('{"orders": []}')
    with (Program(user, BIN / 'json-server', '--host', '127.0.0.1', '--port', '{port}', 'db.json') as shop,
          Program(user, ROOT / 'build-interop/mailpit/bin/mailpit', '--listen', '127.0.0.1:{port}', '--smtp',
                  '127.0.0.1:0', '--disable-version-check') as mail):
        user.variables.update(API=shop.url, MAIL=mail.url)
        assert user.init_and_drill(
            ['--host', shop.host, '--host', mail.host,
             '--protect', 'POST /orders by ref', '--search', 'GET /orders?ref={ref}',
             '--protect', 'POST /api/v1/send by Subject', '--search', 'GET /api/v1/search?query=subject:"{Subject}"'],
            command_of(ORDER), reset='curl -fsX DELETE $API/orders/1 $MAIL/api/v1/messages',
            check='curl -fs $API/orders $MAIL/api/v1/messages | jq -es "[(.[0] | length), .[1].total] == [1, 1]"') == 11


def test_graphql_client(user):
    (user.home / 'db.json').write_text('{"tickets": [{"id": 1, "ref": "OPS-1", "title": "Valve sticks"}]}')
    search = '''POST / {"query": "query ($ref: String) { allTickets(filter: {ref: $ref}) { id ref title } }",
                        "variables": {"ref": "{ref}"}}'''
    with Program(user, BIN / 'json-graphql-server', 'db.json', '--host', '127.0.0.1', '--port', '{port}') as server:
        user.variables['API'] = server.url
        assert user.init_and_drill(
            ['--host', server.host, '--protect', 'op:createTicket by ref', '--search', search],
            ['node', HERE / 'ticket.mjs', server.url],
            reset='''curl -fs $API --json '{"query": "mutation { removeTicket(id: 2) { id } }"}' ''',
            check='''curl -fs $API --json '{"query": "{ allTickets { id } }"}' | jq -e '.data[] | length == 2' ''') == 6


def remember(user, options, *server):
    return user.init_and_drill([*options, *ENTITIES], ['node', HERE / 'remember.mjs', *server],
                               reset='rm -f memory.jsonl', check='test "$(grep -c pump-7 memory.jsonl)" = 1')


def test_memory_server_over_stdio(user):
    user.variables['MEMORY_FILE_PATH'] = str(user.home / 'memory.jsonl')
    assert remember(user, [], BINARY, 'mcp', '--name', 'memory', '--wrap', '--', BIN / 'mcp-server-memory') == 6


def test_memory_server_over_http(user):
    user.variables['MEMORY_FILE_PATH'] = str(user.home / 'memory.jsonl')
    with Program(user, BIN / 'mcp-proxy', '--host', '127.0.0.1', '--port', '{port}', '--',
                 BIN / 'mcp-server-memory') as server:
        assert remember(user, ['--host', server.host], f'{server.url}/mcp') == 6
