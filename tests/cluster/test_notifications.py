"""Several gateways send each notification once, and share request previews."""
import re

import pytest

from gateways import cli
from harness.chat import Chat
from harness.postgres import run
from harness.rules import at_once, told
from harness.upstream import Hold, drop, held
from harness.waiting import eventually


@pytest.fixture
def chat():
    server = Chat()
    yield server
    server.stop()


def wait_delivered(cluster):
    eventually(lambda: cluster.sql('SELECT count(*) FROM counterfoil.notice WHERE due_ms > 0') == '0')


def test_a_burst_over_two_gateways_is_one_message(pair, cluster, upstream, chat):
    """The burst is complete before either gateway looks, so its timing cannot split the message."""
    gateways = pair()
    upstream.always('/write', drop())
    assert set(at_once(40, lambda n: gateways[n % 2].post('/write', f'key{n}').state)) == {'unknown'}
    at_once(2, lambda n: cluster.reload(gateways[n], **chat.settings()))
    wait_delivered(cluster)
    assert [message.title for message in chat.messages()] == ['40 writes have an unknown outcome']


def test_a_survivor_reports_what_a_dead_gateway_lost(pair, cluster, upstream, chat, background):
    a, b = pair(**chat.settings(), store_lease='4s')
    upstream.plan('/write', held(hold := Hold()))
    background(told, a, '/write', 'key', json={'to': 'ann'})
    hold.wait_entered()
    a.kill9()
    hold.release()
    id = re.search(r'op_\w+', chat.messages()[0].link)[0]
    assert b.post('/write', 'key', json={'to': 'ann'}).operation == id
    a.restart()
    eventually(lambda: 'ann' in a.operator(f'/api/operations/{id}').json().get('request_preview', {}).get('body', ''))
    cluster.sql('UPDATE counterfoil.notice SET due_ms = at_ms WHERE due_ms > 0')  # skips the wait for reconciliation
    wait_delivered(cluster)
    assert len(chat.messages()) == 1


def test_a_restore_hold_is_one_message(cluster, server, chat, tmp_path):
    cluster.start().stop()
    run('pg_dump', '--format=custom', '--file', tmp_path / 'dump', cluster.url)
    server.drop(cluster.url)
    cluster.url = server.create()
    cluster.settings.update(chat.settings(), store=cluster.url)
    run('pg_restore', '--single-transaction', '--dbname', cluster.url, tmp_path / 'dump')
    first, _ = cluster.start(), cluster.start()
    chat.messages()
    wait_delivered(cluster)
    cli(first, 'restore', '--acknowledge')
    assert [message.title for message in chat.messages()] == ['Writes are paused after a restore']
