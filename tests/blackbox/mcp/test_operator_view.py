"""A tool call with an unknown outcome is reported, and operators see its arguments."""
import json
import signal

import pytest

from harness.chat import Chat
from harness.mcp import operation, outcome
from harness.waiting import eventually

from .approvals import APPROVED, NO_WAIT

LOST = {'result': 7}  # not a tool result


@pytest.fixture
def chat():
    server = Chat('ntfy')
    yield server
    server.stop()


def show(host, result):
    return json.loads(host.run('op', 'show', operation(result)['id'], '--json', '--data', host.data).stdout)


def test_an_unknown_call_is_reported_and_shown(host, chat):
    client = host.wrap(**chat.settings())
    result = client.call(to='ann', password='hunter2', note='ghp_hunter2hunter2', reply=LOST)
    shown = show(host, result)
    arguments = json.loads(shown['request_preview']['body'])
    assert arguments == {'to': 'ann', 'password': '••••', 'note': '••••', 'reply': LOST}
    assert 'hunter2' not in json.dumps(shown)
    message, = chat.messages()
    assert 'Tool mail/write' in message.text and message.link.endswith('/#/unknown/' + shown['id'])


def test_a_value_is_masked_by_the_name_beside_it(host, client):
    result = client.call(env=[{'value': 'hunter2', 'name': 'DB_PASSWORD'}, {'value': 'eu-west', 'name': 'REGION'}],
                         header=['X-Api-Key', 'hunter2'])
    shown = json.dumps(show(host, result))
    assert 'hunter2' not in shown and 'eu-west' in shown


def test_an_approval_request_is_reported(host, chat):
    id = operation(host.wrap(action=APPROVED, **chat.settings()).call(meta=NO_WAIT, to='ann'))['id']
    message, = chat.messages()
    assert (message.title, host.effects()) == ('Approval needed', 0) and message.link.endswith('/#/approvals/' + id)


def test_the_retry_after_a_crash_supplies_the_preview(host, client):
    client.begin(to='ann', hold=1)
    eventually(host.effects)
    host.stop_gateway(signal.SIGKILL)
    client.wait_exit()
    retry = host.wrap()
    result = eventually(lambda: outcome(result := retry.call(to='ann', hold=1)) == 'unknown' and result)
    preview = show(host, result)['request_preview']
    assert (preview['source'], json.loads(preview['body'])['to'], host.effects()) == ('retry', 'ann', 1)


def test_turning_previews_off_stores_no_arguments(host):
    result = host.wrap(preview={'requests': False}).call(to='needle', reply=LOST)
    assert outcome(result) == 'unknown' and 'needle' not in json.dumps(show(host, result))
