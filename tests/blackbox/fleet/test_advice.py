"""What a remote client is told is true, and following the advice does not repeat a write."""
import http.server
import re
import subprocess
import sys
import threading

import pytest

from harness.certs import Certificates
from harness.fleet import HOST
from harness.people import Person, cli
from harness.remote_mcp import RemoteClient, RemoteServer, tool
from harness.upstream import Hold, drop, held
from harness.waiting import eventually

from .files import PER_TASK
from .test_run import CURL, PAY, join, runs

both_reports = pytest.mark.parametrize('from_store', [False, True])


def report(run, proxy=None, from_store=False):
    if from_store:
        proxy.gate.stop()
        proxy.gate.start()
    text = '\n'.join([run.end(), *run.report])
    assert ('may be missing' in text) == from_store
    return text


def operation_in(text):
    return re.search(r'op_\w{26}', text)[0]


def test_resolved_write_needs_a_response(start, api, shell, tmp_path):
    proxy = start(actions=PER_TASK)
    options = (*join(shell, proxy), '--task', 't')
    api.plan('/pay', drop())
    unknown = shell.under(options, CURL).stderr
    assert 'op resolve --response' in unknown and '--did-not' in unknown
    lost = operation_in(unknown)
    cli(proxy.gate, 'op', 'resolve', lost, '--happened', '--why', 'seen')
    run = shell.open(*options)
    assert run.curl('-d', 'x', PAY)[0] == 410
    text = report(run)
    assert 'op resolve --happened --response FILE' in text and f'op show {lost}' in text
    (tmp_path / 'result').write_text('{"id": 7}')
    cli(proxy.gate, 'op', 'resolve', lost, '--happened', '--response', tmp_path / 'result', '--why', 'seen')
    assert shell.under(options, CURL).stdout == '{"id": 7}' and api.effects() == 1


@both_reports
def test_retry_without_a_stored_response_is_no_replay(start, api, shell, from_store):
    proxy = start(actions=PER_TASK)
    options = (*join(shell, proxy), '--task', 't')
    api.plan('/pay', drop())
    cli(proxy.gate, 'op', 'resolve', operation_in(shell.under(options, CURL).stderr), '--happened', '--why', 'seen')
    run = shell.open(*options)
    assert run.curl('-d', 'x', PAY)[0] == 410
    assert report(run, proxy, from_store).partition('\n')[0].endswith('1 write, 1 refused; 0 made')
    assert proxy.gate.operator(f'/api/runs?id={run.id}').json()['runs'][0]['counts']['replayed'] == 0


def test_operators_command_names_an_exported_agent_key(start, shell):
    proxy = start()
    shell.env['COUNTERFOIL_KEY'] = proxy.agent().key['key']
    refused = shell.run('op', 'list', '--data', proxy.gate.data)
    assert refused.returncode == 1 and 'the API key in COUNTERFOIL_KEY' in refused.stderr


def test_undeclared_write_names_what_to_declare(start, api, shell):
    proxy = start(undeclared='deny', default={'reads': ['POST /find']},
                  actions={'push': {'route': 'POST /push', 'natural': True}})
    run = shell.open(*join(shell, proxy))
    assert [run.curl('-d', 'x', f'https://{HOST}/{path}')[0] for path in ('push', 'find')] == [201, 201]
    for text in run.curl('-d', 'x', PAY)[1], report(run):
        assert all(part in text for part in ('declare an action', 'natural: true', '`reads`'))
    assert api.effects('/pay') == 0


@pytest.mark.parametrize('name, advice', [('frob', '`read:`'), ('create_issue', 'held')])
def test_tool_advice_names_no_local_option(start, shell, request, name, advice):
    server = RemoteServer()
    request.addfinalizer(server.stop)
    server.pages = [[tool('frob')]]
    proxy = start(undeclared='deny', actions={'create': {'tool': 'tracker/create_issue', 'unique': {'by': ['title']}}},
                  default={'url': server.url + '/mcp', 'hosts': [server.host]},
                  mcp_servers={'tracker': {'upstream': 'default'}})
    client = RemoteClient(shell.open(*join(shell, proxy)), server).connect()
    server.on('tools/call', drop())
    _, text = (str(client.call(name)) for _ in range(2))
    assert advice in text and '--idempotent' not in text


def test_key_for_a_task_needs_no_option_and_allows_no_other(start, api, shell):
    proxy = start(actions=PER_TASK)
    options = join(shell, proxy, task='t')
    for more in (), ('--task', 't'):
        assert 'obj_1' in shell.under((*options, *more), CURL).stdout
    ran = shell.under((*options, '--task', 'u'), ('echo', 'started'))
    assert (ran.returncode, ran.stdout) == (1, '') and 'bound to the task t' in ran.stderr
    second, first = (run['id'] for run in runs(proxy))
    eventually(lambda: f'{first} created, {second} replayed' in cli(proxy.gate, 'op', 'list', '--task', 't').stdout)
    assert 'forbidden' in shell.under(options, (*CURL, '-HCounterfoil-Task: u', '-HCounterfoil-Attempt: 1')).stdout
    assert api.effects() == 1
    assert 'obj_2' in shell.under(join(shell, proxy, task='u'), CURL).stdout


@both_reports
@pytest.mark.parametrize('state', ['pending', 'denied', 'sent', 'fetched'])
def test_approval_is_reported_as_it_is_at_the_end(start, api, shell, state, from_store):
    proxy = start(undeclared='deny', tokens={'max_wait': '20ms'},
                  actions={'pay': {**PER_TASK['pay'], 'approval': {'when': 'always'}}})
    run, is_sent = shell.open(*join(shell, proxy, task='t')), state in ('sent', 'fetched')
    [waiting] = {operation_in(run.curl('-d', 'x', PAY)[1]) for _ in range(2 if state == 'pending' else 1)}
    if state == 'denied':
        Person(proxy.gate).deny(waiting)
    if is_sent:
        Person(proxy.gate).approve(waiting)
        eventually(lambda: proxy.gate.operator('/api/operations?state=completed').json()['operations'])
    if state == 'fetched':
        assert run.curl('-d', 'x', PAY)[0] == 201
    text = report(run, proxy, from_store)
    assert ('1 awaiting approval' in text) == ('awaits approval' in text) == (state == 'pending'), text
    if state == 'fetched':  # its lines tell what happened, and give no advice
        assert '1 replayed' in text and 'approved' not in text, text
    else:
        assert waiting in text
    assert api.effects() == is_sent


def test_slow_write_names_the_timeout(start, api, shell):
    proxy, hold = start(default={'timeout': '1s'}), Hold()
    api.plan('/pay', held(hold))
    slow = operation_in(shell.under(join(shell, proxy), CURL).stderr)
    hold.release()
    assert "raise the upstream's `timeout`" in cli(proxy.gate, 'op', 'show', slow).stdout


def test_balancer_that_refuses_connect_is_named(start, api, shell):
    proxy = start()
    join(shell, proxy)

    class Balancer(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            body = proxy.get(self.path, [('Proxy-Authorization', self.headers['Proxy-Authorization'])]).body
            self.wfile.write(b'HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s' % (len(body), body))

        def do_CONNECT(self):
            self.send_error(400)

    with http.server.HTTPServer(('127.0.0.1', 0), Balancer) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        ran = shell.under(('--gateway', f'http://127.0.0.1:{server.server_port}'), CURL)
        server.shutdown()
    assert 'a balancer refused CONNECT' in ran.stderr and api.effects() == 0


SERVER = """const [cert, key] = process.argv.slice(1).map(path => fs.readFileSync(path));
const server = http2.createSecureServer({cert, key, allowHTTP1: true}, (_, response) => response.end('direct'));
server.listen(0, '127.0.0.1', () => console.log(server.address().port))"""
BYPASSES = {
    'uses HTTP/2': ('node', '-e', """const session = http2.connect(process.argv[1]);
session.request({':method': 'POST', ':path': '/pay'}).end().on('end', () => session.close()).pipe(process.stdout)"""),
    'ignores the proxy': (sys.executable, '-I', '-c', """import http.client, sys, time
connection = http.client.HTTPSConnection(sys.argv[1].split('/')[2])
connection.request('POST', '/pay')
print(connection.getresponse().read().decode(), end='')
time.sleep(2)  # sockets are sampled"""),
}


@pytest.mark.slow
@pytest.mark.parametrize('reason', BYPASSES)
def test_bypass_is_reported_as_in_a_local_run(start, shell, tmp_path, reason):
    certs, file = Certificates(tmp_path / 'certs'), tmp_path / 'local.yaml'
    server = subprocess.Popen(['node', '-e', SERVER, certs.certificate, certs.key], stdout=subprocess.PIPE)
    shell.processes.append(server)
    host = f'127.0.0.1:{int(server.stdout.readline())}'
    url, env = f'https://{host}', {'SSL_CERT_FILE': certs.ca}
    file.write_text(f'version: 2\nundeclared: deny\nupstreams: {{default: {{url: "{url}", hosts: ["{host}"]}}}}\n'
                    'actions: {pay: {route: POST /pay}}\n')
    local = shell.under(('--config', file), (*BYPASSES[reason], url), env)
    proxy = start(undeclared='deny', default={'url': url, 'hosts': [host]})
    for ran in local, shell.under(join(shell, proxy), (*BYPASSES[reason], url), env):
        assert ran.stdout == 'direct' and reason in ran.stderr, ran.stderr
