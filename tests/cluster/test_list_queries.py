"""An operator's list costs the same number of statements, however many rows it has."""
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
        statements = [text for text in wire.statements if text.startswith('SELECT') and 'counterfoil.attempt' in text]
        cluster.stop()
    assert [each['summary']['business_key'] for each in listed] == [[f'INV-{n}'] for n in reversed(range(10))]
    assert len(statements) == 2, statements
