"""Actions that describe an API loosely: routes with partial segments, and bodies of several kinds."""
import pytest

from harness.openapi import FORM, JSON, STRING, send
from harness.rules import ruled

TEXT = {'unknown_fields': 'keep', 'fields': {'text': STRING}}
MULTIPART = (b'--b\r\nContent-Disposition: form-data; name="text"\r\n\r\na\r\n--b--\r\n',
             'multipart/form-data; boundary=b')
# target: (the action's rules, its requests and their statuses)
BODIES = {
    '/optional': ({'fields': {'text': {**STRING, 'required': True}}, 'optional_body': True}, [
        (b'', None, 201), (b'', JSON, 201), ({'text': 'a'}, JSON, 201), ({'text': 5}, JSON, 422), ({}, JSON, 422)]),
    '/required': (TEXT, [(b'', JSON, 400), (b'<a/>', 'text/xml', 415), ([], JSON, 422), ({'Text': 1}, JSON, 201)]),
    '/query?text=b': (TEXT, [({'text': 'a'}, JSON, 201)]),
    '/time': ({'fields': {'at': {'type': 'timestamp'}}}, [
        ({'at': '2026-03-02T09:15:00.000+0000'}, JSON, 201), ({'at': 'soon'}, JSON, 422),
        ({'at': '2026-03-02T09:15:00'}, JSON, 201)]),
    '/several': ({**TEXT, 'other_bodies': True}, [
        (b'text=a', FORM, 201), (b'<a/>', 'text/xml', 201), (*MULTIPART, 201), ({'text': 5}, JSON, 422),
        (b'text=a&text=b', FORM, 400), (b'text=a;b', FORM, 201), (b'_method=DELETE', FORM, 400)]),
    '/list': ({'fields': {'Picture': {'type': 'array', 'items': STRING}, 'n': {'type': 'integer'}}}, [
        (b'Picture=a&Picture=b', FORM, 201), (b'n=x', FORM, 422)]),
    '/free': ({}, [(b'a=1&a=2', FORM, 201)]),
    '/closed': ({'fields': {'text': STRING}}, [({'other': 1}, JSON, 422)]),
}


@pytest.fixture(scope='module')
def config_of_file(upstream):
    actions = {f'a{index}': {'route': f'POST {target.partition("?")[0]}', 'lenient': True, **rules}
               for index, (target, (rules, _)) in enumerate(BODIES.items())}
    return ruled(upstream, undeclared='keyed', actions=actions | {
        'pay': {'route': 'POST /pay', 'lenient': True, 'other_bodies': True, 'optional_body': True,
                'unknown_fields': 'keep', 'fields': {'n': {'type': 'integer', 'required': True}},
                'approval': {'when': [{'field': 'n', 'over': 100}]}},
        'update': {'route': 'POST /jobs/{id}', 'lenient': True},
        'cancel': {'route': 'POST /jobs/{id}:cancel', 'lenient': True, 'approval': {'when': 'always'}},
        'export': {'route': 'POST /f/{name}.{format}/{copy}',
                   'unique': {'by': ['name', 'copy'], 'without': ['format'], 'for': '1d'}}})


def test_bodies(gate, upstream):
    # Shows that each accepted body is sent once, and no other at all.
    for target, (_, requests) in BODIES.items():
        for index, (body, media_type, status) in enumerate(requests):
            mark = upstream.mark()
            for _ in range(2):
                assert send(gate, target, body, media_type, f'{target}{index}').status == status, (target, body)
            assert upstream.effects(since=mark) == (status == 201)
    assert send(gate, '/several', b'<b/>', 'text/xml', '/several1').status == 422
    assert send(gate, '/free', b'a=2&a=1', FORM, '/free0').status == 422


def test_a_rule_makes_an_action_strict(gate, upstream):
    # Shows that no other form of a request gets past its approval.
    for *request, status in [('/pay', {'n': 500}, 202), ('/pay?n=500', {'n': 1}, 400), ('/pay', b'', None, 422),
                             ('/pay', {'n': 1, 'N': 500}, 422), ('/pay', b'<n>500</n>', 'text/xml', 415),
                             ('/pay', b'n=1&a=1;n=500', FORM, 400), ('/pay', [{'n': 500}], 422)]:
        assert send(gate, *request).status == status, request
    assert upstream.effects('/pay') == 0


def test_rules_hold_on_partial_segments(gate, upstream):
    # Shows that no other spelling of a path gets past its approval or its business key.
    mark = upstream.mark()
    assert send(gate, '/jobs/j1:cancel', {}).outcome == 'awaiting_approval'
    for variant in ('j1%3Acancel', 'j1:CANCEL', 'j1:cancel//', 'j1:cancel.json', 'j1:cancel;a=b'):
        assert send(gate, f'/jobs/{variant}', {}).status == 400
    assert upstream.effects(since=mark) == 0
    for target, effects in [('a.b.csv/1', 1), ('a.b.pdf/1', 1), ('a.c.pdf/1', 2), ('a.b.csv/2', 3)]:
        send(gate, f'/f/{target}', {})
        assert upstream.effects(since=mark) == effects
