"""An operator's list costs the same number of statements, however many rows it has. A search reads only its hits."""
import re

from harness.billing import Billing, settings
from wire import Wire


def test_refused_retries_need_no_query_for_each_row(cluster, upstream):
    # One statement finds the page, and one loads all its attempts.
    with Wire(cluster.url) as wire:
        job = Billing(cluster.start(**settings(upstream), store=wire.url), upstream)
        for n in range(10):
            paid = job.pay(f'INV-{n}').operation
            assert job.pay(f'INV-{n}', 490).status == 422
            job.shown(paid, 1)
        wire.statements.clear()
        listed = job.gate.operator('/api/operations?refused=true').json()['operations']
        statements = [text for text in wire.statements if text.startswith('SELECT') and 'counterfoil.attempt' in text
                      and 'hash = 4' not in text]  # the gateway's own search for writes that need an operator
        cluster.stop()
    assert [each['summary']['business_key'] for each in listed] == [[f'INV-{n}'] for n in reversed(range(10))]
    assert len(statements) == 2, statements


def add_copies(cluster, count):
    """Of the newest write, with their own keys. They keep the terms that the real writes share."""
    random = "convert_to(md5(random()::text), 'UTF8')"
    newest = cluster.sql('SELECT max(op) FROM counterfoil.operation')
    for table, changes in [('operation', f'token = {random}, downstream = {random}, reference = {random}'),
                           ('rule', f'identity = sha256({random})'),
                           ('term', 'hash = (SELECT CASE count(*) WHEN 1 THEN copy.hash # i ELSE copy.hash END'
                                    ' FROM counterfoil.term WHERE hash = copy.hash)')]:
        cluster.sql(f"""
            CREATE TEMP TABLE copy AS SELECT * FROM counterfoil.{table}, generate_series(1, {count}) i
                WHERE op = {newest};
            UPDATE copy SET op = op + i * 65536, {changes};
            ALTER TABLE copy DROP i;
            INSERT INTO counterfoil.{table} TABLE copy;
            ANALYZE counterfoil.{table}""")


def test_search_by_business_key_reads_no_other_writes(cluster, server, upstream):
    # Plans are cached, so the first are made before the tables have statistics, and the second after.
    for setting in ('session_preload_libraries = auto_explain', 'auto_explain.log_analyze = on',
                    'auto_explain.log_min_duration = 0'):
        server.tool('sql', f'ALTER DATABASE {cluster.url.rpartition("/")[2]} SET {setting}')
    job = Billing(cluster.start(**settings(upstream)), upstream)
    oldest, *_ = [job.pay(f'INV-{n}').operation for n in range(20)]
    log = server.directory / 'log'
    for copies in 0, 3000:
        if copies:
            add_copies(cluster, copies)
        start = log.stat().st_size
        found = job.gate.operator('/api/operations?search=INV-0').json()['operations']
        assert [each['id'] for each in found] == [oldest]
        plans = ''.join(text for text in log.read_bytes()[start:].decode(errors='replace').split('Query Text: ')
                        if text.startswith(('SELECT op, n FROM', 'WITH RECURSIVE used')))
        assert re.search(r'using rule_identity .*actual', plans)
        assert not re.findall(r'(.*\n.*\n.*\n.*Rows Removed by Filter: \d\d+)', plans)
