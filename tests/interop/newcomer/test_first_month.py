"""The file from `init` through a user's first month. Gitea stores the writes, and accepts duplicates."""
import collections
import contextlib
import json
import pathlib
import secrets
import subprocess
import sys

import pytest
import yaml

from harness.certs import Certificates
from harness.changes import reload
from harness.gate import BINARY, Gate, drain
from harness.ports import reserve
from harness.upstream import Upstream, behaviour
from harness.waiting import eventually
from servers import Gitea, stop_process

HERE = pathlib.Path(__file__).parent
PLANNERS = {'python': [sys.executable, HERE / 'planner.py'], 'node': ['node', HERE / 'planner.mjs']}
ROUTE = '/api/v1/repos/alice/plans/milestones'
JSON = ('Content-Type', 'application/json')


class Site(Upstream):
    """A load balancer that issues OAuth tokens, in front of a Gitea repository of its own."""

    def __init__(self, gitea, name, tls=None):
        super().__init__(tls)
        gitea.api('POST', '/user/repos', {'name': name})
        self.gitea, self.path = gitea, f'/repos/alice/{name}/milestones'
        self.tokens, self.renews_tokens, self.cookies = [secrets.token_hex()], False, ()
        self.fault = None  # the next write loses its 'request' or its 'response'
        self.always('/oauth/token', behaviour(lambda exchange: self.grant(exchange)))
        self.always('/reset', behaviour(lambda exchange: self.reset(exchange)))
        self.always(ROUTE, behaviour(lambda exchange: self.forward(exchange)))

    def respond(self, exchange, status, body, headers=()):
        cookies = [('Set-Cookie', f'{name}={secrets.token_hex()}; Path=/') for name in self.cookies]
        exchange.answer(status, [JSON, *headers, *cookies], body)

    def grant(self, exchange):
        self.tokens += [secrets.token_hex()] * self.renews_tokens
        self.respond(exchange, 200, json.dumps({'access_token': self.tokens[-1], 'token_type': 'Bearer'}).encode())

    def call(self, method, suffix, body=None):
        return self.gitea.request(method, f'/api/v1{self.path}{suffix}',
                                  [JSON, ('Authorization', f'token {self.gitea.token}')], body)

    def forward(self, exchange):
        request, fault = exchange.request, None
        if request.get('Authorization', '').removeprefix('Bearer ') not in self.tokens:
            return self.respond(exchange, 401, b'{}')
        if request.method == 'POST':
            fault, self.fault = self.fault, None
        if fault != 'request':
            response = self.call(request.method, request.target.removeprefix(ROUTE), request.body or None)
        if fault:
            return self.respond(exchange, 502, b'{}')
        paging = [(name, response.get(name)) for name in ('X-Total-Count', 'Link') if response.get(name)]
        return self.respond(exchange, response.status, response.body, paging)

    def reset(self, exchange):
        for milestone in self.call('GET', '').json():
            self.call('DELETE', f'/{milestone["id"]}')
        exchange.answer()

    def titles(self):
        return collections.Counter(milestone['title'] for milestone in self.call('GET', '?limit=50').json())


class Month:
    def __init__(self, user, cleanup):
        self.user, self.cleanup = user, cleanup
        self.certs, self.next_ca = Certificates(user.home / 'sites'), Certificates(user.home / 'next').ca
        gitea = cleanup.enter_context(Gitea('http://127.0.0.1'))
        self.test = Site(gitea, 'test')
        self.live, self.second = (Site(gitea, name, self.certs.server()) for name in ('live', 'second'))
        for site in self.test, self.live, self.second:
            cleanup.callback(site.stop)
        roots = user.home / 'roots.pem'
        roots.write_text(self.certs.ca.read_text())
        user.variables.update(SSL_CERT_FILE=str(roots))

    def drill_on_the_test_site(self):
        user, job = self.user, [*PLANNERS['python'], *(json.dumps([self.test.url, f'REL-{n}']) for n in (1, 2))]
        ran = user.run('init', '--host', f'127.0.0.1:{self.test.port}', '--protect', f'POST {ROUTE} by title',
                       '--search', f'GET {ROUTE}?state=all&name={{title}}', '--read', 'POST /oauth/token', '--', *job)
        print(user.file.read_text())
        assert ran.returncode == 0 and '--same-user' in ran.stdout + ran.stderr
        user.reset = f'curl -fs {self.test.url}/reset'
        ran = user.drill('lost-response error-before', '--strict', script=job)
        assert (ran.returncode, set(ran.results)) == (0, {'once'})

    def go_live(self):
        """The user edits `url` and `data`. The short `settle` only saves time."""
        self.settings = yaml.safe_load(self.user.file.read_text()) | {'data': str(self.user.home / 'live')}
        [self.upstream], [self.action] = self.settings['upstreams'].values(), self.settings['actions'].values()
        self.upstream['url'], self.action['probe']['settle'] = self.live.url, '1s'
        assert [self.run('REL-1') for _ in range(2)] == [201, 201]
        assert 'WARNINGS' not in self.user.run('config', 'check', self.user.file).stdout

    def run(self, title, fault=None):
        self.user.file.write_text(json.dumps(self.settings))
        self.live.fault = fault
        self.last = self.user.run('run', '--config', self.user.file, '--', *PLANNERS['python'],
                                  json.dumps([self.live.url, title]))
        status = int(self.last.stdout)
        assert (status, self.live.titles()[title.strip()]) in ((201, 1), (503, 1), (503, 0))
        return status

    def meet_cookies(self):
        self.live.cookies = self.second.cookies = 'AWSALB', '__cf_bm'
        assert [self.run('REL-1'), self.run('REL-20', 'response'), self.run('REL-20')] == [201] * 3
        assert 'AWSALB=' in self.live.last(ROUTE).get('Cookie')

    def meet_new_tokens(self):
        """The user follows init's advice."""
        self.live.renews_tokens = self.second.renews_tokens = self.upstream['same_user'] = True
        assert [self.run('REL-1'), self.run('REL-30', 'response'), self.run('REL-30')] == [201] * 3

    def meet_other_values(self):
        """Gitea trims a title, but not a search. Its search for REL-2 also finds REL-20."""
        for title in 'REL-4711', 'REL-2':
            assert self.run(title, 'request') == 201 or self.run(title) == 201
        assert self.run('CI | Größe & 100%', 'response') == 201
        assert [self.run('Week 3 ', 'response'), self.run('Week 3 ')] == [503, 503]
        assert 'probe.values' in self.last.stderr and self.live.call('GET', '?name=Week+3+').json() == []

    def start_workers(self):
        """On a central gateway with the same store. They also trust its next CA, as the guide says."""
        user, address, self.workers = self.user, f'127.0.0.1:{reserve()}', {}
        assert user.run('stop', '--config', user.file).returncode == 0
        self.settings['proxy'], self.upstream['ca_file'] = {'listen': address}, str(self.certs.ca)
        self.gate = Gate(user.home, config=json.dumps(self.settings), data=self.settings['data'])
        self.cleanup.callback(self.gate.stop)
        roots = pathlib.Path(user.variables['SSL_CERT_FILE'])
        roots.write_text(roots.read_text() + self.next_ca.read_text())
        env = user.variables | {'COUNTERFOIL_KEY': self.gate.start().key('shop', 'planner')['key'],
                                'NODE_EXTRA_CA_CERTS': str(roots)}
        for name, planner in PLANNERS.items():
            worker = self.workers[name] = subprocess.Popen(
                [BINARY, 'run', '--gateway', f'http://{address}', '--', *planner], env=env, text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
            self.cleanup.callback(stop_process, worker)
            worker.messages = []
            drain(worker.stderr.buffer, worker.messages)
        self.deliver_twice(self.live, 'REL-5')

    def deliver_twice(self, site, prefix):
        """Each worker gets a job whose response is lost, and then gets it again."""
        for name, worker in self.workers.items():
            site.fault, title = 'response', f'{prefix}-{name}'
            for _ in range(2):
                print(json.dumps([site.url, title]), file=worker.stdin, flush=True)
                assert worker.stdout.readline() == '201\n', worker.messages
            assert site.titles()[title] == 1

    def add_an_upstream(self):
        self.settings['upstreams']['second'] = self.upstream | {'url': self.second.url}
        self.settings['actions']['second'] = self.action | {'upstream': 'second'}
        assert not reload(self.gate, json.dumps(self.settings))
        eventually(lambda: all('stay direct' in str(worker.messages) for worker in self.workers.values()))
        self.deliver_twice(self.second, 'REL-6')

    def replace_the_ca(self):
        pair = self.next_ca.read_text() + self.next_ca.with_suffix('.key').read_text()
        assert self.user.run('secret', 'set', 'proxy-ca', input=pair).returncode == 0
        for site in self.live, self.second:
            self.deliver_twice(site, 'REL-7')


@pytest.fixture
def month(user):
    with contextlib.ExitStack() as cleanup:
        yield Month(user, cleanup)


def test_no_write_is_sent_twice(month):
    month.drill_on_the_test_site()
    month.go_live()
    month.meet_cookies()
    month.meet_new_tokens()
    month.meet_other_values()
    month.start_workers()
    month.add_an_upstream()
    month.replace_the_ca()
    assert [list(site.titles().values()) for site in (month.live, month.second)] == [[1] * 11, [1] * 4]
