"""Writes of up to 32 MiB, with the default limits."""
import pytest

from harness.mcp import NO_CONFIRM, operation, outcome, text
from harness.waiting import eventually

from ..approvals import APPROVED, NO_WAIT

MIB = 1 << 20
LARGEST = 32 * MIB - 4096
SIZES = [3 * MIB // 2, pytest.param(LARGEST, marks=pytest.mark.slow)]


def connect(site, transport, **settings):
    site.start(**settings)
    return site.connect('--data', site.data, '--name', 'child') if transport == 'stdio' else site.client(transport)


@pytest.mark.parametrize('size', SIZES)
@pytest.mark.parametrize('transport', ['stdio', 'child', 'remote'])
def test_a_large_write_runs_once(site, transport, size):
    client = connect(site, transport)
    content = '\n' + 'x' * size
    assert outcome(client.call(content=content)) == 'created'
    assert outcome(client.call(content=content)) == 'possible-repeat'
    assert outcome(client.call(content=content + 'y')) == 'created'
    assert [len(line) > size for line in site.received('tools/call')] == [True, True]
    site.gate.wait_gauge('memory_used_bytes', 0)


@pytest.mark.slow
@pytest.mark.parametrize('size', SIZES)
def test_the_retry_of_a_running_large_write_is_recognised(site, size):
    client = connect(site, 'stdio', limits={'memory': '512MiB'})  # the default has no room for the largest twice
    content = '\n' + 'x' * size
    first = client.call(meta=NO_WAIT, hold=1, content=content)
    eventually(site.effects)
    retry = client.call(meta=NO_WAIT, hold=1, content=content)
    assert (outcome(retry), operation(retry)['id']) == ('running', operation(first)['id'])
    site.release()
    assert (outcome(client.call(hold=1, content=content)), site.effects()) == ('replayed', 1)


def test_large_writes_stay_within_the_budget(site):
    client = connect(site, 'stdio', limits={'memory': '16MiB'},
                     actions={'child.write': {'tool': 'child/write', **NO_CONFIRM}})
    responses = [client.receive(client.begin(meta=NO_WAIT, hold=1, content=letter * 2 * MIB)) for letter in 'abcdef']
    refused = [response for response in responses if 'limits.memory' in str(response)]
    assert 0 < len(refused) < len(responses)
    site.release()
    site.gate.wait_gauge('memory_used_bytes', 0)
    assert site.effects() == len(responses) - len(refused)
    assert outcome(client.call(hold=1, content='f' * 2 * MIB)) == 'created'


@pytest.mark.slow
@pytest.mark.parametrize('size', SIZES)
def test_a_large_write_can_be_approved(site, size):
    actions = {'files.write': {'tool': 'child/write', **APPROVED}}
    client = connect(site, 'stdio', actions=actions)
    content = '\n' + 'x' * size
    id = operation(client.call(meta=NO_WAIT, content=content))['id']
    fingerprint = site.gate.operator(f'/api/operations/{id}').json()['fingerprint']
    approved = site.run('approve', id, '--yes', '--fingerprint', fingerprint, '--data', site.data)
    assert approved.returncode == 0, approved.stderr
    assert (operation(client.call(content=content))['state'], site.effects()) == ('completed', 1)


@pytest.mark.parametrize('settings', [{'limits': {'max_body': '1MiB'}},
                                      {'actions': {'files.write': {'tool': 'child/write', 'max_body': '1MiB'}}}])
def test_a_configured_limit_applies(site, settings):
    result = connect(site, 'stdio', **settings).call(content='x' * MIB)
    assert (outcome(result), site.effects()) == ('body-too-large', 0) and 'max_body' in text(result)
