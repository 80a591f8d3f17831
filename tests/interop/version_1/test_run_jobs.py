"""The jobs of ../test_run_jobs.py without a file. Version 1 replays a task's writes by their content and order."""
import pytest

from test_run_jobs import Billing, Releases, Tickets, check_billing, check_graph, check_release, serve, with_seeds

__all__ = ['serve']

TASK = ('--task', 'acme/job-1', '--exact')


@with_seeds
def test_billing_charges_each_of_200_customers_once(serve, seed):
    """An invoice's second item is an intended repeat of its first."""
    server = serve(stripe := Billing())
    check_billing(server, stripe, seed, (*TASK, '--profile', f'stripe={server.host}'), 'Seat')


def test_release_is_published_with_each_asset(serve):
    server = serve(github := Releases())
    check_release(server, github, (*TASK, '--profile', f'github={server.host}'))


@pytest.mark.parametrize('options', [TASK, ('--once', 'POST /tickets')], ids=['task', 'once'])
def test_graph_resumes_from_its_checkpoint(serve, options):
    server = serve(tickets := Tickets())
    check_graph(server, tickets, (*options, '--host', server.host), [])
