"""Markers in the arguments of wrapped tools, and scans through a tool that lists."""
import json
import time

import pytest

from harness.mcp import operation, outcome, text
from harness.people import Person
from harness.rules import op_json
from harness.waiting import eventually

from . import test_rules
from .test_rules import ALWAYS, ERROR, NO_WAIT, calls, connect, stored

mail = test_rules.mail
MARKER = {'at': '/note', 'append': ' [{marker}]', 'create': True}
SCAN = {'items': '/structuredContent/items', 'consistent': True}


def listing(*items, **more):
    """A probe whose tool returns these items; the mock server replies as its arguments say."""
    reply = {'result': {'content': [], 'structuredContent': {'items': items, **more}}}
    return {'call': 'look', 'with': {'reply': reply}, 'scan': SCAN, 'settle': '0s', 'every': '100ms'}


def test_the_server_gets_the_marker_and_a_retry_is_replayed(host, mail):
    client = mail(marker=MARKER)
    first = client.call(ref='a', note='Hello', big=2**53 + 1)
    marker = stored(host, first)['marker']['value']
    assert outcome(client.call(ref='a', note='Hello', big=2**53 + 1)) != 'created'
    assert outcome(client.call(ref='b', note=5)) == 'created'
    assert calls(host) == [{'ref': 'a', 'note': f'Hello [{marker}]', 'big': 2**53 + 1}, {'ref': 'b', 'note': 5}]


def test_an_approved_call_carries_the_marker_that_was_shown(host, mail):
    id = operation(mail(marker=MARKER, approval=ALWAYS).call(meta=NO_WAIT, ref='a'))['id']
    marker = Person(host.gate).see(id)['marker']['value']
    Person(host.gate).approve(id)
    eventually(host.effects)
    assert calls(host) == [{'ref': 'a', 'note': f'[{marker}]'}]


def test_a_scan_finds_a_call_after_a_crash(host, mail):
    probe = listing({'id': 'theirs', 'note': 'Hello'}, {'id': 'mine', 'note': 'Hello [{marker}]'})
    client = mail(marker=MARKER, probe=probe)
    first = client.call(meta=NO_WAIT, ref='a', note='Hello', hold=1)
    eventually(host.effects)
    host.gate.kill9()
    host.gate.start()
    client = connect(host)
    eventually(lambda: stored(host, first)['state'] == 'completed')
    assert 'mine' in text(client.call(ref='a', note='Hello', hold=1)) and len(calls(host)) == 1


def test_op_probe_finds_a_completed_call(host, mail):
    first = mail(marker=MARKER, probe=listing({'id': 'mine', 'note': 'Hello [{marker}]'})).call(ref='a', note='Hello')
    assert op_json(host.gate, 'probe', operation(first)['id'])['verdict'] == 'found'


@pytest.mark.parametrize('cursor, state', [(None, 'queued'), ('more', 'unknown')])
def test_a_scan_pages_through_the_arguments(host, mail, cursor, state):
    scan = {**SCAN, 'paging': 'cursor', 'parameter': '/after', 'cursor': '/structuredContent/next', 'keyset': True,
            'max_pages': 2}
    client = mail(marker=MARKER, probe={**listing({'id': 1}, next=cursor), 'scan': scan})
    first = client.call(ref='a', reply=ERROR)
    eventually(lambda: 'probe' in json.dumps(stored(host, first)['attempts']))
    assert stored(host, first)['state'] == state
    assert {look.get('after') for look in calls(host, 'look')} == {None, cursor}


@pytest.mark.every_case
@pytest.mark.parametrize('note, sends', [('Hello', 1), ('', 2)])
def test_a_scan_without_a_marker_decides_the_retry(host, mail, note, sends):
    probe = listing({'id': 7, 'text': note, 'at': int(time.time()) + 30})
    scan = {'items': SCAN['items'], 'created': '/at', 'same': {'/note': '/text'}}
    client = mail(unique={'per': 'content', 'hold': '0s'}, probe={**probe, 'scan': scan})
    *_, retry = (client.call(ref='a', note='Hello', reply=ERROR) for _ in range(2))
    assert len(calls(host)) == sends and len(calls(host, 'look')) == 1
    assert ('"Hello" (ID 7 in the list of look)' in text(retry)) == (sends == 1)
