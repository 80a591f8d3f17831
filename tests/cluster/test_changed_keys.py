"""Gateways with different definitions of a business key send nothing twice."""
import psycopg
import pytest

from harness.changes import result_of
from harness.waiting import eventually


def file(*by):
    return {'version': 2, 'undeclared': 'record', 'accounts': {'from': 'credential'},
            'actions': {'payments': {'route': 'POST /pay', 'unique': {'by': by}}}}


def pay(gateway, invoice):
    return gateway.post('/pay', f'{gateway.port}-{invoice}', json={'invoice': invoice, 'part': 1}).status


def test_race_between_two_files(cluster, upstream, background):
    older, newer = cluster.start(**file('invoice')), cluster.start(**file('invoice', 'part'))
    races = [background(pay, gateway, invoice) for invoice in range(40) for gateway in (older, newer)]
    assert {race.result() for race in races} == {201} and upstream.effects() == 40


@pytest.mark.parametrize('old, new', [(['invoice'], ['invoice', 'part']), (['invoice', 'part'], ['invoice']),
                                      (['invoice'], ['part'])], ids=['added', 'removed', 'replaced'])
def test_older_file_replays_a_write_of_the_newer_one(cluster, upstream, old, new):
    older, newer = cluster.start(**file(*old)), cluster.start(**file(*new))
    made = newer.post('/pay', 'one', json={'invoice': 'A', 'part': 1})
    keyed, keyless = (older.post('/pay', key, json={'invoice': 'A', 'part': 1}) for key in ('one', None))
    assert (keyed.status, keyed.body) == (201, made.body)
    assert keyless.status == (201 if set(old) < set(new) else 503)  # otherwise the older definition has ended
    assert older.post('/pay', 'one', json={'invoice': 'B', 'part': 2}).slug == 'key-reused'
    assert upstream.effects() == 1


def test_older_file_finds_the_right_one_of_two_parts(cluster, upstream):
    older, newer = cluster.start(**file('invoice')), cluster.start(**file('invoice', 'part'))
    made = [gateway.post('/pay', json={'invoice': 'A', 'part': part}) for part, gateway in enumerate((older, newer))]
    retries = [older.post('/pay', json={'invoice': 'A', 'part': part}) for part in range(2)]
    assert [each.body for each in retries] == [each.body for each in made] and upstream.effects() == 2


def test_definition_without_keys_ends_when_a_part_is_removed(cluster, upstream):
    older, newer = cluster.start(**file('invoice', 'part')), cluster.start(**file('invoice'))
    assert [pay(older, 'A'), pay(newer, 'A')] == [503, 201]
    cluster.reload(newer, **file('invoice', 'part'))
    assert result_of(upstream, lambda: pay(older, 'A')) == 'replayed' and pay(older, 'B') == 201


def test_load_counts_a_claim_that_commits_during_it(cluster, background):
    older = cluster.start(**file('invoice', 'part'))
    cluster.sql("""CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0
        AS 'BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NEW; END';
        CREATE TRIGGER hold BEFORE INSERT ON counterfoil.term FOR EACH ROW EXECUTE FUNCTION hold()""")
    waiting = 'SELECT 1 FROM pg_locks WHERE objid = %s AND NOT granted'
    with psycopg.connect(cluster.url) as db:
        db.execute('SELECT pg_advisory_xact_lock(1)')
        payment = background(pay, older, 'A')
        eventually(lambda: db.execute(waiting, [1]).fetchone())
        refusal = background(lambda: cluster.refusal(**file('invoice')))
        eventually(lambda: db.execute(waiting, [4]).fetchone())
    assert payment.result() == 201 and 'free 1 live key' in refusal.result()
