"""The confirmation tool and the two retry arguments."""
import json

import pytest

from harness.mcp import operation, outcome, text

from .steps import GUARDED, HELD, NO_WAIT, again, confirm, lose, offer, runs, start, wait_end


def list_tools(client):
    first = client.request('tools/list')
    return first['tools'] + client.request('tools/list', cursor=first['nextCursor'])['tools']


def hold(client, **arguments):
    assert outcome(client.call(GUARDED, **arguments)) == 'created'
    return client.call(GUARDED, **arguments)


def test_schemas_are_unchanged_and_each_server_gains_one_strict_tool(host):
    *own, added = list_tools(host.connect('--name', 'a'))
    assert all(tool['inputSchema'] == {'type': 'object'} for tool in own)
    schema = added['inputSchema']
    assert schema['required'] == list(schema['properties']) and schema['additionalProperties'] is False
    assert list_tools(host.connect('--name', 'a'))[-1] == added
    assert list_tools(host.connect('--name', 'b'))[-1]['name'] != added['name']
    assert len(list_tools(host.connect('--read', '*'))) == len(own)


def test_name_gives_way_to_a_tool_of_the_server(host, client):
    taken = list_tools(client)[-1]['name']
    offer(host, {'name': taken})
    client = host.connect()
    assert (outcome(client.call(taken)), runs(host, taken)) == ('created', 1)
    names = [tool['name'] for tool in list_tools(client)]
    assert len(set(names)) == len(names) and taken in names[:-1]
    assert outcome(confirm(client, hold(client))) == 'created'


def test_setting_advertises_the_arguments_instead(host):
    client = host.connect(*host.configure(mcp={'confirm_with': 'arguments'}))
    tools = {tool['name']: tool['inputSchema'] for tool in list_tools(client)}
    assert list(tools['write']['properties']) == ['counterfoil_operation', 'counterfoil_retry']
    assert not any(name.startswith('counterfoil') for name in tools)
    held = hold(client)
    assert 'counterfoil_retry: "again"' in text(held)
    assert (outcome(client.call(GUARDED, **again(held))), host.effects()) == ('created', 2)


def test_each_confirmation_runs_the_held_call_once(host, client):
    held = hold(client, title='é', n=2**53 + 1)
    second = confirm(client, held)
    assert outcome(second) == 'created' and second['structuredContent'] == {'ok': True}
    resent = confirm(client, held)
    assert (outcome(resent), operation(resent)['id'], host.effects()) == (HELD, operation(second)['id'], 2)
    assert outcome(confirm(client, resent)) == 'created'
    sent = [json.loads(line)['params'] for line in host.received('tools/call')]
    assert [(each['name'], each['arguments']) for each in sent] == [(GUARDED, {'title': 'é', 'n': 2**53 + 1})] * 3


def test_lost_confirmation_is_replayed(host, client):
    name = list_tools(client)[-1]['name']
    host.release()
    id = operation(hold(client, hold=1))['id']
    (host.home / 'release').unlink()
    second = operation(client.call(name, meta=NO_WAIT, operation=id))['id']
    host.release()
    wait_end(host, second)
    assert (outcome(client.call(name, operation=id)), host.effects()) == ('replayed', 2)


def test_replayed_call_can_be_confirmed_as_its_notice_says(host, client):
    name, id = list_tools(client)[-1]['name'], lose(host, client, GUARDED)
    assert f'{name} with operation: "{id}"' in client.call(GUARDED, hold=1)['content'][0]['text']
    assert (outcome(client.call(name, operation=id)), host.effects()) == ('created', 2)


def test_used_confirmation_is_no_success_after_another_write(host, client):
    held = hold(client)
    assert [outcome(client.call(GUARDED, **again(held))) for _ in range(2)] == ['created', 'replayed']
    client.call('write')
    stale = client.call(GUARDED, **again(held))
    assert (outcome(stale), stale['isError'], runs(host, GUARDED)) == (HELD, True, 2)
    assert (outcome(client.call(GUARDED, **again(stale))), runs(host, GUARDED)) == ('created', 3)


@pytest.mark.slow
@pytest.mark.parametrize('body, restarts', [('short', True), ('x' * 100000, False)], ids=['restart', 'large'])
def test_confirmation_of_a_forgotten_call_applies_to_its_next_sending(host, client, body, restarts):
    held = hold(client, body=body)
    if restarts:
        host.stop_gateway()
        client = host.connect()
    noted = confirm(client, held)
    assert noted['isError'] and 'Send the held call again' in text(noted) and host.effects() == 1
    assert [outcome(client.call(GUARDED, body=body)) for _ in range(2)] == ['created', HELD]
    assert host.effects() == 2


def test_confirmation_does_not_run_a_running_call_again(host, client):
    assert 'has not ended' in text(client.call(list_tools(client)[-1]['name'], operation=start(host, client, GUARDED)))
    assert (outcome(client.call(GUARDED, meta=NO_WAIT, hold=1)), host.effects()) == ('running', 1)


def test_only_a_call_to_this_server_can_be_confirmed(host):
    first, second = host.connect('--name', 'ab'), host.connect('--name', 'a')
    for id in (operation(hold(first))['id'], 'op_' + '0' * 26):
        assert 'not a tool call to this server' in text(second.call(list_tools(second)[-1]['name'], operation=id))
    assert (outcome(first.call(GUARDED)), host.effects()) == (HELD, 1)


def test_invalid_confirmation_runs_nothing(host, client):
    name = list_tools(client)[-1]['name']
    hold(client)
    for arguments in ({}, {'operation': 7}, {'operation': 'none'}, {'operation': 'op_' + '0' * 26}):
        assert client.call(name, **arguments)['isError']
    assert (outcome(client.call(GUARDED)), host.effects()) == (HELD, 1)


@pytest.mark.parametrize('named, retry', [('none', 'none'), ('', 'again'), (None, 'n/a'), (0, 'same')])
def test_placeholders_in_the_arguments_are_ignored(host, client, named, retry):
    results = [client.call(GUARDED, counterfoil_operation=named, counterfoil_retry=retry) for _ in range(2)]
    assert [outcome(result) for result in results] == ['created', HELD]
    assert host.effects() == 1 and not host.received('counterfoil_')
