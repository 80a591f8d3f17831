"""What a version 2 tool call gets once its probe has looked for it."""
import json

import pytest
from contract import test_remote_tools as shared
from contract.test_remote_tools import BY_TITLE, one_system_root, shell, verdict  # noqa: F401
from harness.mcp import operation, text
from harness.remote_mcp import returns
from harness.upstream import answer, drop

remote, start = shared.remote, shared.start

ACTION = {**BY_TITLE, 'probe': {
    'call': 'get_issue', 'with': {'title': '{title}'}, 'every': '1m',
    'found': {'at': '/structuredContent/items/0'}, 'absent': {'empty': '/structuredContent/items'}}}
ISSUE = {'id': 7, 'title': 'a'}


def finds(*items):
    return returns(result={'content': [], 'structuredContent': {'items': items}})


def promise(remote, id_type):
    remote.pages[0][0]['outputSchema'] = {'type': 'object', 'properties': {'id': {'type': id_type}}}


@pytest.mark.every_case
@pytest.mark.parametrize('fault', [drop(), answer(502)], ids=['lost', '502'])
def test_result_that_fits_is_structured(start, remote, fault):
    """Also in a new run, whose client has not listed the tools."""
    promise(remote, 'integer')
    remote.on('tools/call', fault, finds(ISSUE))
    for outcome in 'created', 'replayed':
        result = start(ACTION).call()
        assert (verdict(result), result['isError'], result['structuredContent']) == (outcome, False, ISSUE)
        assert json.loads(text(result)) == ISSUE
    assert len(remote.received('tools/call')) == 2


def test_result_that_does_not_fit_is_an_error(start, remote):
    """Its text says that the write succeeded."""
    promise(remote, 'string')
    remote.on('tools/call', drop(), finds(ISSUE))
    result = start(ACTION).call()
    assert result['isError'] and 'structuredContent' not in result and 'found.body' in text(result)


def test_servers_retry_after_needs_no_operator(start, remote):
    """Neither the refusal nor the run's report asks for one."""
    remote.on('tools/call', answer(503, [('Retry-After', '300')]))
    client = start(ACTION)
    assert client.begin().status == 503
    result = client.call()
    assert operation(result)['retry']['advice'] == 'query' and 280 < operation(result)['retry']['after'] <= 300
    client.run.end()
    said = text(result) + str(client.run.report)
    assert 'A later retry' in said and 'op resolve' not in said and 'Check the upstream' not in said
    assert len(remote.received('tools/call')) == 1
