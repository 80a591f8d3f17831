"""Alertmanager's amtool sends no key and new timestamps with each run. One configuration is the guide's."""
import json
import re
import subprocess

import pytest
import yaml

from harness.gate import ROOT
from harness.upstream import Hold, behaviour, held
from harness.waiting import eventually
from servers import Server, installed

GUIDE = (ROOT / 'docs' / 'version-1' / 'without-keys.md').read_text()
[SERVER_ASSIGNED] = re.findall(r'^```yaml config\n(.*?)^```', GUIDE, re.DOTALL | re.MULTILINE)
UNDECLARED = SERVER_ASSIGNED.partition('actions:')[0]
BUSINESS_KEY = UNDECLARED + """
actions:
  silences.create:
    route: POST /api/v2/silences
    unknown_fields: keep
    fields: {comment: {type: string, required: true}}
    unique: {by: [comment], for: 1h}
"""


class Alertmanager(Server):
    """One instance without clustering, whose only receiver does nothing."""

    def start(self):
        config = self.directory / 'alertmanager.yml'
        config.write_text('route: {receiver: none}\nreceivers: [{name: none}]\n')
        self.spawn(installed('prometheus-alertmanager'), f'--config.file={config}', f'--storage.path={self.directory}',
                   f'--web.listen-address=127.0.0.1:{self.port}', '--cluster.listen-address=')

    def silences(self):
        return [silence['id'] for silence in self.request('GET', '/api/v2/silences').json()]


@pytest.fixture
def alertmanager():
    with Alertmanager() as server:
        yield server


@pytest.mark.parametrize('config, third_run', [(UNDECLARED, None), (SERVER_ASSIGNED, 'held'), (BUSINESS_KEY, 'reused')],
                         ids=['undeclared', 'server_assigned', 'business key'])
def test_killed_amtool_is_run_again(alertmanager, upstream, start_gateway, tmp_path, config, third_run):
    # The mock only relays to Alertmanager, so that the first write can be held until amtool is dead.
    def relay(exchange):
        seen = exchange.request
        response = alertmanager.request(seen.method, seen.target, {'Content-Type': 'application/json'}, seen.body)
        exchange.answer(response.status, [('Content-Type', 'application/json')], response.body)

    upstream.default = behaviour(relay)
    upstream.plan('/api/v2/silences', held(hold := Hold(), upstream.default))
    settings = yaml.safe_load(config)
    settings['upstreams']['default']['url'] = upstream.url
    gateway = start_gateway(json.dumps(settings, indent=1))

    def amtool(comment='OPS-17'):
        return subprocess.Popen([installed('amtool'), f'--alertmanager.url=http://127.0.0.1:{gateway.port}', 'silence',
                                 'add', 'alertname=DiskFull', f'--comment={comment}', '--author=agent'], text=True,
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, env={'HOME': str(tmp_path)})

    def run(**options):
        return [text.strip() for text in amtool(**options).communicate(timeout=60)]

    with amtool() as first:
        hold.wait_entered()
        first.kill()
    hold.release()
    eventually(lambda: gateway.operator('/api/operations').json()['operations'][0]['state'] == 'completed')
    silence, = alertmanager.silences()

    if third_run is None:  # why the declaration is needed
        assert run()[0] != silence and len(alertmanager.silences()) == 2
        return
    assert run()[0] == silence
    printed, error = run()
    assert printed == silence if third_run == 'reused' else '409' in error
    assert alertmanager.silences() == [silence]
    assert {run(comment='OPS-18')[0], silence} == set(alertmanager.silences()) != {silence}
