"""A tutorial's settings for production, on two gateways behind HAProxy, with real retrying clients."""
import collections
import concurrent.futures
import contextlib
import json
import os
import subprocess
import tempfile

import urllib3
import yaml

from harness.gate import ROOT
from harness.people import person
from harness.ports import reserve
from harness.sandbox import Sandbox
from harness.upstream import Hold, answer, held
from harness.waiting import WAIT_SECONDS, eventually
from harness.walk import blocks, section

RETRIES, CLIENT_SECONDS = 30, 90
JSON = {'Content-Type': 'application/json'}

Result = collections.namedtuple('Result', 'status body')


def with_curl(url, headers, body, retries):
    with tempfile.NamedTemporaryFile() as output:
        status = subprocess.check_output(
            ['curl', '-q', '-sS', '--noproxy', '*', '--retry', str(retries), '-o', output.name, '-w', '%{http_code}',
             *(f'-H{name}: {value}' for name, value in headers.items()), '--json', body, url], timeout=CLIENT_SECONDS)
        return Result(int(status), json.load(output))


def with_urllib3(url, headers, body, retries):
    # Unlike curl, this client ignores Retry-After, so it is usually waiting when its write ends.
    # `connect` ends a failed test's client once HAProxy has stopped.
    retry = urllib3.Retry(total=retries, backoff_factor=0.1, allowed_methods=None, respect_retry_after_header=False,
                          status_forcelist=[429, 500, 502, 503, 504], raise_on_status=False, connect=0)
    with urllib3.PoolManager(retries=retry, timeout=CLIENT_SECONDS) as pool:
        response = pool.request('POST', url, headers={**JSON, **headers}, body=body)
    return Result(response.status, json.loads(response.data))


def production_settings(name, url):
    """The tutorial's file, with another address and shorter waits."""
    [(_, text)] = blocks(section((ROOT / 'examples' / f'{name}.md').read_text(), 'Settings for production'), 'config')
    settings = yaml.safe_load(text.replace('settle: 2m', 'settle: 3s').replace('{on:', '{"on":'))
    assert settings['accounts'] == {'from': 'key'} and settings['client_mode'] == 'transparent'
    assert all('unique' in action for action in settings['actions'].values())
    settings['upstreams']['default']['url'] = url
    return {**settings, 'outbox': {**settings.get('outbox', {}), 'first_pause': '100ms'}, 'tokens': {'max_wait': '1s'}}


def refusal(status, /, **body):
    return answer(status, JSON.items(), json.dumps(body).encode())


class Api:
    """The sandbox behind a token check. Each of `faults` handles one authenticated write."""

    def __init__(self, upstream, sandbox):
        self.upstream, self.sandbox = upstream, sandbox
        self.tokens, self.faults = {'valid-token', 'renewed-token'}, collections.deque()
        upstream.default = self.handle

    def handle(self, exchange):
        if exchange.request.get('Authorization', '').removeprefix('Bearer ') not in self.tokens:
            refusal(401, error='expired')(exchange)
        elif exchange.request.method == 'POST' and self.faults:
            self.faults.popleft()(exchange)
        else:
            response = self.execute(exchange)
            exchange.answer(response.status, JSON.items(), response.body)

    def execute(self, exchange):
        request = exchange.request
        headers = [(name, request.get(name)) for name in ('Idempotency-Key', 'X-Fence') if request.get(name)]
        return self.sandbox.request(request.method, request.target, request.body or None, headers)

    def lose_response(self, exchange):
        self.execute(exchange)
        exchange.close()

    def writes(self):
        """How many have arrived, whether or not they executed."""
        return sum(request.method == 'POST' for request in self.upstream.seen())

    def records(self, collection):
        return self.sandbox.list(f'/v1/{collection}?limit=100')


class Tutorial(contextlib.ExitStack):
    def __init__(self, cluster, upstream, client):
        super().__init__()
        self.cluster, self.client, self.keys, self.successes = cluster, client, {}, []
        self.pool = self.enter_context(concurrent.futures.ThreadPoolExecutor(8))
        self.api = Api(upstream, Sandbox())
        self.callback(self.api.sandbox.stop)
        self.callback(lambda: print(*(one.tail() for one in cluster.gateways), sep='\n\n'))  # shown after a failure

    def start(self, name, account):
        self.cluster.settings.update(production_settings(name, self.api.upstream.url))
        self.first, self.second = self.cluster.start(), self.cluster.start()
        self.account, self.approver = account, person(self.second, 'ann', account=account)
        self.secret = self.cluster.settings['upstreams']['default'].get('credential')
        if self.secret:
            self.store_credential('valid-token')
        self.start_balancer()
        self.callback(self.kill_gateways)  # after SIGTERM, each would wait for the balancer
        return self

    def start_balancer(self):
        file, address = self.cluster.directory / 'haproxy.cfg', f'127.0.0.1:{reserve()}'
        file.write_text((ROOT / 'examples/cluster/haproxy.cfg').read_text().partition('    server gateway3')[0])
        env = {**os.environ, 'LISTEN': address}
        for number, gateway in enumerate(self.cluster.gateways, 1):
            env |= {f'GATEWAY{number}': f'127.0.0.1:{gateway.port}', f'ADMIN_PORT{number}': str(gateway.admin_port)}
        balancer = self.enter_context(subprocess.Popen(['/usr/sbin/haproxy', '-db', '-f', file], env=env))
        self.callback(balancer.kill)
        self.url = f'http://{address}'
        eventually(lambda: subprocess.call(['curl', '-q', '--noproxy', '*', '-so', os.devnull, self.url]) == 0)

    def kill_gateways(self):
        for gateway in self.cluster.gateways:
            gateway.kill9()

    def key(self, agent, account=None):
        if agent not in self.keys:
            self.keys[agent] = self.second.key(account or self.account, agent)['key']
        return self.keys[agent]

    def store_credential(self, token):
        """Returns once both gateways use it."""
        assert self.second.operator(f'/api/secrets/{self.secret}', 'PUT', {'value': token}).status < 300
        headers = {'Counterfoil-Key': self.key('bot')}
        eventually(lambda: all(one.get('/v1/tickets', headers=headers).status == 200 for one in self.cluster.gateways))

    def begin(self, path, body, key=None, agent='bot', token='valid-token', retries=RETRIES):
        """Starts a client. Returns a function that waits for its final result."""
        headers = {'Authorization': f'Bearer {self.key(agent)}'} if self.secret else {
            'Authorization': f'Bearer {token}', 'Counterfoil-Key': self.key(agent)}
        headers |= {'Idempotency-Key': key} if key else {}
        future = self.pool.submit(self.client, f'{self.url}/v1/{path}', headers, json.dumps(body), retries)

        def result():
            final = future.result(2 * WAIT_SECONDS)
            if final.status < 300 and 'id' in final.body:
                self.successes.append((body, final.body['id']))
            return final
        return result

    def send(self, *request, **options):
        return self.begin(*request, **options)()

    def listed(self, name, query=''):
        return self.second.operator(f'/api/{name}{query}').json()[name]

    def wait_told_to_retry(self, state):
        """The only operation in this state, once its client has had a 503."""
        [operation] = eventually(lambda: self.listed('operations', f'?state={state}'), what=state)
        eventually(lambda: any(operation['id'] in line and '"status":503' in line
                               for line in self.first.log + self.second.log), what='a 503')
        return operation['id']

    def approve_slowly(self):
        assert self.approver.approve(self.wait_told_to_retry('awaiting_approval')).status == 200

    @contextlib.contextmanager
    def killing_the_sender(self, executes):
        """The first gateway dies for good while the API has the block's write. The second is down until then."""
        hold = Hold()

        def stall(exchange):
            if executes:
                self.api.execute(exchange)
            held(hold)(exchange)

        self.key('bot')
        self.kill_gateways()
        self.first.write_config(self.cluster.config(self.first.data, store_lease='4s'))
        self.first.restart()
        self.api.faults.append(stall)
        yield
        hold.wait_entered()
        self.second.restart()
        self.first.kill9()
        hold.release()

    def wait_for_locks(self):
        eventually(lambda: not any(lock['holder'] or lock['waiting'] for lock in self.listed('locks')),
                   what=lambda: f'free locks: {self.listed("locks")}')

    def check(self, **effects):
        """The API executed exactly these writes, clients were given exactly those, and nothing else is reserved."""
        assert not self.api.faults
        assert {kind: count for kind, count in self.api.sandbox.kinds().items() if count} == effects
        records = {record['id']: record for kind in effects for record in self.api.records(kind)}
        assert {id for _, id in self.successes} == records.keys()
        for body, id in self.successes:
            assert all(records[id][name] == value for name, value in body.items() if name != 'title')
        self.wait_for_locks()
        assert sorted(budget['left'] for budget in self.listed('budgets')) == sorted(
            payment['amount'] - payment.get('refunded', 0) for payment in self.api.records('payments'))
        for query in 'needs_operator=true', 'state=awaiting_approval', 'state=running', 'state=unknown':
            assert self.listed('operations', f'?{query}') == []
