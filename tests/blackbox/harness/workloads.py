"""Two teams on one gateway, whose jobs hold only service-account tokens."""
import concurrent.futures
import contextlib
import json
import re
import threading

import yaml

from .fleet import Agent, Proxy
from .gate import ROOT, Gate
from .ports import reserve
from .run import Shell
from .upstream import Upstream, answer, behaviour, created
from .waiting import eventually
from .walk import blocks, section

GUIDE = (ROOT / 'docs/guide/callers.md').read_text()
ROUTES = {'payroll': '/v1/payments', 'support': '/v1/tickets'}
CONNECTIONS = 16
WRITES_MAX = 5000


def replace(file, text):
    """Atomically, as the kubelet does."""
    new = file.with_suffix('.new')
    new.touch(0o600)
    new.write_text(text)
    new.replace(file)


class Team:
    """Its API accepts only the stored credentials that are in `valid`."""

    def __init__(self, name, directory, cleanup):
        self.name, self.host, self.api = name, f'{name}.example.com', Upstream()
        cleanup.callback(self.api.stop)
        self.credential_file, self.token_file = directory / f'{name}-credential', directory / f'{name}-token'
        self.valid, self.rotations = set(), 0
        self.api.default = behaviour(
            lambda ex: (created() if ex.request.get('Authorization') in self.valid else answer(401))(ex))
        self.rotate()

    def rotate(self):
        self.rotations += 1
        value = f'secret-of-{self.name}-number-{self.rotations}'
        self.valid.add('Bearer ' + value)
        replace(self.credential_file, value + '\n')
        return 'Bearer ' + value

    def write_until(self, run, stop):
        """Sends each write twice, and returns their number."""
        for count in range(1, WRITES_MAX):
            body = json.dumps({'invoice_id': count, 'case_id': count})
            first, retry = (run.curl('--json', body, f'https://{self.host}{ROUTES[self.name]}') for _ in range(2))
            assert first[0] == 201 and retry == first, (first, retry)
            if stop.is_set():
                break
        return count


def start_proxy(directory, teams, version, jwt, cleanup):
    """With the guide's file, pointed at the teams' APIs."""
    [(_, teams_file)] = blocks(GUIDE, 'config')
    [its_start] = re.findall(r'```yaml\n(.*?)```', section(GUIDE, 'Workload identity'), re.S)
    settings = yaml.safe_load(teams_file) | yaml.safe_load(its_start)
    settings.update(version=version, limits={'max_connections': CONNECTIONS},
                    proxy={'listen': f'127.0.0.1:{reserve()}'})
    settings['accounts']['jwt'].update(jwt)
    for team in teams:
        settings['upstreams'][team.name].update(url=team.api.url, hosts=[team.host],
                                                credential={'file': str(team.credential_file)})
    gate = Gate(directory / 'gateway', config=settings).start()
    cleanup.callback(gate.stop)
    return Proxy(gate, settings)


def rotate_under_load(teams, runs, token_for):
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        jobs = [pool.submit(team.write_until, run, stop) for team, run in zip(teams, runs, strict=True)]
        try:
            for team in teams:
                team.api.wait_seen(ROUTES[team.name], 2)
                newest = team.rotate()
                replace(team.token_file, token_for(team.name))
                eventually(lambda: team.api.seen()[-1].get('Authorization') == newest)
                team.valid = {newest}
                team.api.wait_seen(ROUTES[team.name], len(team.api.seen()) + 2)
        finally:
            stop.set()
            counts = [job.result() for job in jobs]
    assert counts == [len(team.api.seen()) for team in teams]


def check_isolation(proxy, own, other, token_for):
    agent, before = Agent(proxy, {'key': token_for(own.name)}), len(other.api.seen())
    for method, body in ('GET', None), ('POST', b'{"invoice_id": 1, "case_id": 1}'):
        with agent.connect(other.host) as connection:
            response = connection.request(method, ROUTES[other.name], [('Content-Type', 'application/json')], body)
        assert response.status == 403
    assert len(other.api.seen()) == before
    with contextlib.ExitStack() as held:
        statuses = [held.enter_context(agent.ask(own.host + ':443')).read_response('HEAD').status
                    for _ in range(CONNECTIONS + 1)]
        assert 503 in statuses
        with Agent(proxy, {'key': token_for(other.name)}).connect(other.host) as connection:
            response = connection.request('GET', '/v1/me')
        assert response.status < 300, response


def share_a_gateway(directory, version, jwt, token_for):
    """`token_for(namespace)` returns a new token, and `jwt` has the settings for its issuer."""
    with contextlib.ExitStack() as cleanup:
        teams = [Team(name, directory, cleanup) for name in ROUTES]
        proxy, shell, runs = start_proxy(directory, teams, version, jwt, cleanup), Shell(directory), []
        cleanup.callback(shell.stop)
        for team in teams:
            replace(team.token_file, token_for(team.name))
            runs.append(shell.open('--gateway', proxy.url, '--task', 'job-1',
                                   env={'COUNTERFOIL_KEY_FILE': str(team.token_file)}))
        rotate_under_load(teams, runs, token_for)
        for own, other in teams, reversed(teams):
            check_isolation(proxy, own, other, token_for)
            assert 'eyJ' not in repr([seen.headers for seen in own.api.seen()])
        assert Agent(proxy, {'key': token_for('stranger')}).refusal(teams[0].host + ':443').status == 407
        assert proxy.gate.operator('/api/keys').json() == {'keys': []}
