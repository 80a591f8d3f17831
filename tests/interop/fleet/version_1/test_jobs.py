"""The jobs of ../test_jobs.py on version 1, which needs no business key for a task's writes."""
import pytest

from fleet import test_jobs


@pytest.fixture
def rules():
    return {'mcp_servers': {'tracker': {'upstream': 'tracker'}}, 'accounts': {'from': 'key'}, 'undeclared': 'deny',
            'actions': {'pay': {'route': 'POST /payments'}, 'file': {'route': 'POST /repos/shop/app/issues'},
                        'charge': {'route': 'POST /v1/payment_intents'}, 'create': {'tool': 'tracker/create_issue'}}}


@pytest.mark.parametrize('store', ['postgresql', 'sqlite'])
def test_killed_jobs(deployment, store):
    test_jobs.test_killed_jobs(deployment, store)
