"""What the operator commands show in a terminal of 80 by 24, and the short IDs that they take."""
import json
import os

import pytest

from contract.finishing import Shop, file
from harness.gate import BINARY, command
from harness.screen import on_screen
from harness.upstream import Upstream

ACTIONS = {'pay': {}, 'finish': {'finish': '10m'}, 'ask': {'approval': {'when': 'always'}}}


class Desk(Shop):
    """A shop, and the terminal of its operator."""

    def make(self, action, item, *plans):
        self.plan(action, *plans)
        return self.send(item)

    def screen(self, *words, answers=(), env=(), **options):
        env = {**os.environ, 'COUNTERFOIL_DATA': str(self.gate.data), **dict(env)}
        return on_screen([BINARY.resolve(), *words], answers, env=env, **options)

    def pipe(self, *words, **options):
        return command(*words, '--data', self.gate.data, **options)


@pytest.fixture
def desk(start_gate):
    api = Upstream()
    yield Desk(start_gate(None, file(api, ACTIONS, tokens={'max_wait': '1ms'}) | {'undeclared': 'record'}), api, 1)
    api.stop()


def test_status_counts_what_its_command_lists(desk):
    # Shows that a write which the gateway is finishing is not counted as a person's work.
    desk.make('finish', 'INV-1', 502)
    assert 'Unknown 0 need you, 1 is being finished To approve' in desk.screen('status').text
    lost = desk.make('pay', 'INV-2', 502)
    assert 'Unknown 1 needs you, 1 is being finished Run op list --needs-operator' in desk.screen('status').text
    listed = json.loads(desk.pipe('op', 'list', '--needs-operator', '--json').stdout)['operations']
    assert [each['id'] for each in listed] == [lost.operation]
    for query in 'state=unknown&needs_operator=true', 'needs_operator=true':
        assert desk.gate.operator(f'/api/operations/count?{query}').json() == {'count': 1, 'finishing': 1}
    document = json.loads(desk.pipe('status', '--json').stdout)
    assert document['unknown'] == 2 and 'unblocked' not in document
