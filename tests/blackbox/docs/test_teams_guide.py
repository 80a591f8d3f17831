"""The teams' file of docs/guide/callers.md, with both APIs replaced by a mock."""
import json

import yaml

from harness.fleet import Proxy
from harness.gate import ROOT
from harness.ports import reserve
from harness.walk import blocks


def test_each_team_reaches_only_its_upstream(start_gate, upstream, tmp_path):
    # Shows that a team's write is sent once with its own token, and that the other team cannot read or replay it.
    [(_, text)] = blocks((ROOT / 'docs/guide/callers.md').read_text(), 'config')
    settings = {**yaml.safe_load(text), 'proxy': {'listen': f'127.0.0.1:{reserve()}'}}
    for name, own in settings['upstreams'].items():
        (tmp_path / name).write_text(f'token-of-{name}\n')
        own.update(hosts=[own['url'].removeprefix('https://')], url=f'{upstream.url}/{name}',
                   credential={'file': str(tmp_path / name)})
    proxy = Proxy(start_gate(config=json.dumps(settings)), settings)
    payroll, support = proxy.agent('payroll'), proxy.agent('support')

    def send(agent, name, method, path):
        with agent.connect(f'{name}.example.com') as connection:
            return connection.request(method, path, [('Content-Type', 'application/json')],
                                      b'{"invoice_id": 1, "case_id": 1}' if method == 'POST' else None).status

    for name, path, member, other in [('payroll', '/v1/payments', payroll, support),
                                      ('support', '/v1/tickets', support, payroll)]:
        assert [send(agent, name, 'POST', path) for agent in (member, member, other)] == [201, 201, 403]
        assert send(other, name, 'GET', path) == 403
        assert [seen.get('Authorization') for seen in upstream.seen(f'/{name}{path}')] == [f'Bearer token-of-{name}']
