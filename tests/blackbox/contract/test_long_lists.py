"""A list that is too long for one page, or that cannot be read, never passes for an empty one."""
import http.client
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.mcp import is_alive, operation
from harness.mcp_http import MODERN, HttpClient
from harness.postgres import ON_POSTGRES, databases, sql
from harness.upstream import answer
from harness.waiting import eventually

from .test_pending_runs import SETTINGS, Api, Job, api, job, place  # noqa: F401
from .test_status_queries import file

CLIENTS = 16


def post_many(port: int, target: str, count: int, headers: dict[str, str]) -> set[int]:
    """Returns the statuses of that many different writes."""
    def post_share(first: int) -> set[int]:
        connection, statuses = http.client.HTTPConnection('127.0.0.1', port, timeout=60), set()
        for number in range(first, count, CLIENTS):
            connection.request('POST', target, json.dumps({'invoice': f'many-{number}'}).encode(),
                               {'Content-Type': 'application/json', **headers})
            response = connection.getresponse()
            response.read()
            statuses.add(response.status)
        connection.close()
        return statuses

    with ThreadPoolExecutor(CLIENTS) as pool:
        return set().union(*pool.map(post_share, range(CLIENTS)))


@pytest.mark.slow
def test_status_tool_says_that_its_list_is_partial(start_gate, upstream) -> None:
    """Another account's later writes fill the 8,192 operations that one page examines."""
    gate = start_gate(None, file(upstream))
    own = HttpClient(gate, '', MODERN, gate.key('shop', 'bot')['key'])
    paid = operation(own.call('pay', invoice=7))['id']
    assert 'note' not in own.call('counterfoil_status')['structuredContent']
    assert post_many(gate.port, '/remind', 8200, {'Counterfoil-Key': gate.key('other', 'bot')['key']}) == {201}
    listed = own.call('counterfoil_status')['structuredContent']
    assert listed['operations'] == [] and 'may have executed' in listed['note']
    assert own.call('counterfoil_status', business_key='7')['structuredContent']['id'] == paid


@pytest.mark.slow
def test_pending_send_behind_many_unknown_writes(job: Job, api: Api) -> None:  # noqa: F811
    """The gateway stays for it, although 10,000 newer writes await an operator."""
    api.always('/other', answer(500))
    job.options = job.shell.configure(
        **SETTINGS, mcp={'idle': '1s'}, upstreams={'default': {'url': api.url, 'pause': False}},
        actions={**api.action('finish'), 'other': {'route': 'POST /other', 'unique': {'by': ['invoice']}}})
    job.leave_pending('finish')
    run = job.shell.open(*job.options)
    assert post_many(run.port, f'{api.url}/other', 10000, {'Proxy-Authorization': run.authorization}) == {500}
    pid = job.shell.gateway_pid()
    run.end()
    time.sleep(4)
    assert is_alive(pid)
    api.recover()
    eventually(lambda: not is_alive(pid))
    assert api.made == 1


@pytest.mark.skipif(not ON_POSTGRES, reason='only there can a test break one query')
def test_failed_list_keeps_the_gateway(job: Job, api: Api) -> None:  # noqa: F811
    """Only the query that lists operations needs the table of search terms."""
    job.configure('finish', idle='3s')
    job.leave_pending('finish')
    pid, database = job.shell.gateway_pid(), databases[job.shell.data]
    sql(database, 'ALTER TABLE counterfoil.term RENAME TO hidden')
    time.sleep(6)
    sql(database, 'ALTER TABLE counterfoil.hidden RENAME TO term')
    assert is_alive(pid)
    api.recover()
    eventually(lambda: not is_alive(pid))
    assert api.made == 1
