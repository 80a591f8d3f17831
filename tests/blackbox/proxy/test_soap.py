"""SOAP reports every error as a fault, usually with status 500."""
from xml.etree import ElementTree

import pytest

from harness.rules import ruled
from harness.upstream import answer, drop
from harness.waiting import eventually

pytestmark = pytest.mark.idempotency_keys

V11, V12 = 'http://schemas.xmlsoap.org/soap/envelope/', 'http://www.w3.org/2003/05/soap-envelope'
HEADERS = {V11: {'Content-Type': 'text/xml; charset=utf-8', 'SOAPAction': '"pay"'},
           V12: {'Content-Type': 'application/soap+xml; action="pay"'}}


def envelope(version, body):
    content = f'<s:Header/><s:Body>{body}</s:Body>'
    return f'<?xml version="1.0"?><s:Envelope xmlns:s="{version}">{content}</s:Envelope>'.encode()


def call(gate, path, token, version, **headers):
    return gate.post(path, token, body=envelope(version, '<pay/>'), headers={**HEADERS[version], **headers})


@pytest.mark.parametrize('version, code', [(V11, '<faultcode>s:Client</faultcode>'),
                                           (V11, '<faultcode>s:Server</faultcode>'),
                                           (V12, '<s:Code><s:Value>s:Receiver</s:Value></s:Code>')])
def test_a_fault_reaches_the_caller_and_is_not_sent_again(gate, upstream, path, token, version, code):
    # Shows that the fault is relayed while the outcome stays unknown: servers raise either code after an effect.
    fault = envelope(version, f'<s:Fault>{code}</s:Fault>')
    upstream.plan(path, answer(500, [('Content-Type', 'text/xml')], fault))
    for _ in range(2):
        response = call(gate, path, token, version)
        assert (response.status, response.body, response.state) == (500, fault, 'unknown')
    assert upstream.effects(path) == 1


@pytest.mark.parametrize('body, state', [('<s:Fault/>', 'unknown'), ('<result><Fault/></result>', 'completed'),
                                         ('<!-- <s:Fault> --><ok/>', 'completed')])
def test_a_fault_with_status_200_is_no_success(gate, upstream, path, token, body, state):
    # Shows that only a Fault directly in the Body counts.
    upstream.plan(path, answer(200, [('Content-Type', 'text/xml')], envelope(V11, body)))
    response = call(gate, path, token, V11)
    assert (response.status, response.body, response.state) == (200, envelope(V11, body), state)


@pytest.mark.parametrize('version', [V11, V12])
def test_the_gateways_errors_are_faults(gate, upstream, path, token, version):
    # Shows that a client which accepts XML gets a fault of its own SOAP version.
    upstream.plan(path, drop())
    response = call(gate, path, token, version, Accept='text/xml, application/soap+xml')
    fault = ElementTree.fromstring(response.body).find(f'{{{version}}}Body/{{{version}}}Fault')
    assert (response.status, fault.find('.//Error/Code').text) == (504, 'outcome-unknown')


def test_native_mode_keeps_the_problem(start_gate, upstream, path, token):
    # Shows the way back.
    gate = start_gate(upstream, ruled(upstream, {}, client_mode='native'))
    upstream.plan(path, answer(500, body=envelope(V11, '<s:Fault/>')))
    assert call(gate, path, token, V11).slug == 'outcome-unknown'


def test_the_fault_for_a_resend_is_withheld(start_gate, upstream, path, token):
    # Shows that a rejected resend does not pass for the result of the attempt whose response was lost.
    gate = start_gate(upstream, ruled({'url': upstream.url, 'downstream_key': 'X-Key'}, {}))
    upstream.plan(path, drop())
    upstream.always(path, answer(500, body=envelope(V11, '<s:Fault/>'), works=False))
    id = call(gate, path, token, V11).operation
    wait = {'Prefer': 'wait=1'}  # a held retry would wait out the backoff
    assert call(gate, path, token, V11, **wait).status != 500
    eventually(lambda: gate.operation(id).get('upstream_status') == 500)
    assert call(gate, path, token, V11, Prefer='wait=0').status == 503
