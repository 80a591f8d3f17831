"""Shares of caps that are returned on another gateway, or in another store."""
import concurrent.futures

import psycopg

from harness.chat import Chat
from harness.periods import within_one_day  # noqa: F401
from harness.rules import op
from harness.upstream import answer, drop
from harness.waiting import eventually
from test_migrate import migrate
from test_sql_functions import enqueue

ACCOUNTS = {'from': 'header', 'header': {'account': 'X-Account', 'trusted': ['127.0.0.1']}}


def configure(cluster, writes, **settings):
    caps = [{'writes': writes, 'per': 'day'}, {'writes': 1000, 'per': 'minute'}]
    cluster.settings.update(version=2, accounts=ACCOUNTS, **settings,
                            actions={'pay': {'route': 'POST /pay', 'unique': {'by': ['invoice']}, 'caps': caps}})


def pay(gateway, invoice):
    return gateway.post('/pay', json={'invoice': invoice}, headers=[('X-Account', 'shop')])


def test_failures_return_their_shares_while_two_gateways_compete(cluster, upstream, request):
    # Shows that no settlement loses to the claims on its counters, and that the cluster notifies once.
    request.addfinalizer((chat := Chat()).stop)
    configure(cluster, 20, **chat.settings())
    gateways = [cluster.start() for _ in range(2)]
    upstream.plan('/pay', *[answer(402, works=False)] * 200)
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        def burst(count):
            return sorted(pool.map(lambda n: pay(gateways[n % 2], n).status, range(count)))

        assert burst(200) == [402] * 200
        assert burst(60) == [201] * 20 + [429] * 40
    assert upstream.effects('/pay') == 20
    assert [each.title for each in chat.messages()] == ['A cap has refused a write']


def test_caps_move_to_postgresql(cluster, upstream):
    configure(cluster, 2)
    old = cluster.start(store=None)
    upstream.plan('/pay', drop(works=False))
    unknown = pay(old, 1)
    assert [pay(old, n).status for n in (2, 3)] == [201, 429]
    old.stop()
    migrate(cluster, old)
    new = cluster.start()
    assert pay(new, 3).status == 429
    op(new, 'resolve', unknown.operation, '--did-not', '--why', 'checked')
    assert [pay(new, n).status for n in (3, 4)] == [201, 429]
    assert [(cap['used'], cap['refused']) for cap in new.operator('/api/caps').json()['caps']
            if cap['per'] == 'day'] == [(2, True)]


def test_enqueued_write_stays_pending_until_it_fits(cluster, upstream):
    configure(cluster, 1)
    cluster.settings['actions']['pay']['dispatch'] = 'outbox'
    gateway = cluster.start()
    upstream.plan('/pay', drop(works=False))
    unknown = pay(gateway, 1)
    with psycopg.connect(cluster.url, autocommit=True) as db:
        def status():
            return db.execute("SELECT state, problem ->> 'status' FROM counterfoil.enqueued('shop', 'k')").fetchone()

        db.execute("SELECT counterfoil.grant_account(current_user, 'shop')")
        enqueue(db, 'k', '/pay', '{"invoice": 2}', account='shop')
        eventually(lambda: status() == ('pending', '429'))
        op(gateway, 'resolve', unknown.operation, '--did-not', '--no-retry', '--why', 'checked')
        eventually(lambda: status()[0] == 'completed')
    assert upstream.effects('/pay') == 1
