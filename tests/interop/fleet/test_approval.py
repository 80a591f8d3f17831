"""What an agent can and cannot do with its key."""
import itertools

import pytest

from fleet.deployment import HERE, SECRET, finish, kill
from fleet.network import BALANCER
from harness.fleet import HOST
from harness.people import Person
from harness.waiting import eventually

DEPLOY = 'curl', '-sS', '--json', '{"title":"deployment"}', f'https://{HOST}/deployments'
RELEASE = 'node', HERE / 'job.mjs', 'release', 'release'
APPROVED = {'approval': {'when': 'always'}, 'unique': {'per': 'task'}}


@pytest.fixture
def rules(rules):
    return {**rules, 'actions': {'deploy': {'route': 'POST /deployments', **APPROVED},
                                 'release': {'tool': 'tracker/release', **APPROVED}}}


@pytest.mark.parametrize('store, form', [('postgresql', 'variables'), ('sqlite', 'run')])
def test_only_an_operator_approves(deployment, form):
    # Shows that the gateway sends approved writes after their agents have gone, and that only their account sees them.
    services, operator = deployment.services, Person(deployment.gate)
    own, foreign = (deployment.key(form, 't', account) for account in ('shop', 'other'))
    namespaces = itertools.cycle(deployment.namespaces)

    def start(*command, key=own):
        return deployment.start(next(namespaces), form, key, 't', *command)

    def curl(*arguments, key=own):
        return ''.join(finish(start('curl', '-sS', *arguments, key=key)))

    agents = start(*DEPLOY), start(*RELEASE)
    eventually(lambda: len(operator.waiting()) == 2, 90)
    waiting = [each['operation']['id'] for each in operator.waiting()]
    for agent in agents:
        kill(agent)
        finish(agent)

    fingerprint = operator.see(waiting[0])['fingerprint']
    for port in deployment.gate.admin_port, services.api.port:
        assert 'curl: (7)' in curl('--noproxy', '*', f'http://127.0.0.1:{port}/')
        assert ' 403' in curl('-p', '--noproxy', '', '-x', f'http://a:{own}@{BALANCER}', f'http://127.0.0.1:{port}/')
    for origin in f'https://{HOST}', f'https://{HOST}/.counterfoil', f'http://{BALANCER}':
        assert 'error: 4' in curl('-f', '--oauth2-bearer', own, '--json', f'{{"fingerprint":"{fingerprint}"}}',
                                  f'{origin}/api/approvals/{waiting[0]}/approve')
    assert Person(deployment.gate, own).approve(waiting[0], fingerprint).status == 403
    assert len(operator.waiting()) == 2 and not services.effects

    assert [operator.approve(id).status for id in waiting] == [200, 200]
    eventually(lambda: len(services.effects) == 2)
    for command in DEPLOY, RELEASE:
        output, errors = finish(start(*command))
        assert 'effect_' in output and '"credential": "' in output, errors
    for id in waiting:
        url = f'https://{HOST}/.counterfoil/operations/{id}/response'
        assert 'effect_' in curl(url) and 'not-found' in curl(url, key=foreign)
    assert sorted(services.effects.values()) == ['deployment', 'release']
    assert {seen.get('Authorization') for seen in services.api.seen() + services.mcp.seen()} == {f'Bearer {SECRET}'}
