"""The worker examples and the libraries' tasks on version 1, which needs no business key for a task's writes."""
import pytest

from workers.test_examples import bullmq, check_langgraph, check_queue, temporal
from workers.test_libraries import ISSUES, REFUNDS, check_jobs, program

__all__ = ['bullmq', 'temporal']


@pytest.mark.parametrize('system', ['temporal', 'bullmq'])
def test_queue(request, shell, start_example, system):
    folder = 'tests/interop/workers/version_1'
    check_queue(request, shell, system, lambda api: start_example('counterfoil', api, folder))


def test_langgraph(request, shell):
    named = '--only', 'POST /v1/payments', '--only', 'POST /v1/tickets'
    check_langgraph(request, shell, lambda api: ('--host', f'127.0.0.1:{api.port}', *named))


@pytest.mark.parametrize('runtime', ['3.9', 'node'])
def test_sdks_under_serve(shell, upstream, start_gateway, runtime):
    gateway = start_gateway({'upstreams': {'default': {'url': upstream.url}},
                             'actions': {'refund': {'route': REFUNDS}, 'issue': {'route': ISSUES}}})
    check_jobs(shell, upstream, program(runtime, 'sdk_jobs'), gateway.port)


@pytest.mark.parametrize('runtime', ['3.9', 'node'])
def test_sdks_under_run(shell, upstream, runtime):
    options = '--host', f'127.0.0.1:{upstream.port}', '--only', REFUNDS, '--only', ISSUES
    check_jobs(shell, upstream, shell.argv(options, program(runtime, 'sdk_jobs')), upstream.port)
