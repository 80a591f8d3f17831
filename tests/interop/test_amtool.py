"""Alertmanager's amtool sends no key and new timestamps with each run."""
import subprocess

import pytest

from harness.rules import ruled
from harness.upstream import Hold, behaviour, held
from harness.waiting import eventually
from servers import Server, installed

SILENCES = {'route': 'POST /api/v2/silences', 'may_differ': ['startsAt', 'endsAt']}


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


@pytest.mark.parametrize('unique, third_run', [(None, None), ({'per': 'content'}, 'sent'),
                                               ({'by': ['comment'], 'for': '1h'}, 'reused')],
                         ids=['undeclared', 'content', 'business key'])
def test_killed_amtool_is_run_again(alertmanager, upstream, start_gateway, tmp_path, unique, third_run):
    actions = {'silences.create': {**SILENCES, 'unique': unique}} if unique else {}
    gateway = start_gateway(ruled(upstream, actions, version=2, accounts={'from': 'credential'}))
    kill_and_run_again(alertmanager, upstream, gateway, tmp_path, third_run)


def kill_and_run_again(alertmanager, upstream, gateway, tmp_path, third_run):
    # The mock only relays to Alertmanager, so that the first write can be held until amtool is dead.
    def relay(exchange):
        seen = exchange.request
        response = alertmanager.request(seen.method, seen.target, {'Content-Type': 'application/json'}, seen.body)
        exchange.answer(response.status, [('Content-Type', 'application/json')], response.body)

    upstream.default = behaviour(relay)
    upstream.plan('/api/v2/silences', held(hold := Hold(), upstream.default))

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
    eventually(lambda: [each['state'] for each in gateway.operator('/api/operations').json()['operations']]
               == ['completed'])
    silence, = alertmanager.silences()

    if third_run is None:  # why the declaration is needed
        assert run()[0] != silence and len(alertmanager.silences()) == 2
        return
    assert run()[0] == silence
    printed, error = run()
    if third_run == 'sent':  # a client has had the result
        assert sorted(alertmanager.silences()) == sorted([silence, printed])
        return
    assert printed == silence if third_run == 'reused' else '409' in error
    assert alertmanager.silences() == [silence]
    assert {run(comment='OPS-18')[0], silence} == set(alertmanager.silences()) != {silence}
