"""The cases of ../test_actions.py that only version 1 has."""
from harness.client import assert_problem
from harness.gate import command
from harness.rules import ruled

from .. import test_actions
from ..test_actions import ACTIONS, assert_refused, send

mark = test_actions.mark


def test_tokens_that_are_not_required(start_gate, upstream, token, mark):
    # Shows that a declared action needs its token where undeclared writes do not.
    gate = start_gate(upstream, ruled(upstream, {'strict': ACTIONS['strict']}, tokens={'required': False}))
    assert_problem(send(gate, '/strict', {'title': 'abc'}, None), 400, 'key-missing', operation=False)
    assert send(gate, '/else', {'title': 'abc'}, None).outcome is None
    assert upstream.effects(since=mark) == 1


OPENAPI = """\
openapi: 3.1.0
info: {title: Shop, version: "1"}
servers: [{url: "UPSTREAM"}]
paths:
  /v1/orders:
    get: {responses: {}}
    post:
      operationId: createOrder
      summary: Open an order
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Order"}
  /v1/orders/{id}:
    put:
      operationId: replaceOrder
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/Order"}}}}
    delete: {operationId: removeOrder}
components:
  schemas:
    Order:
      type: object
      required: [item, quantity]
      additionalProperties: false
      properties:
        item: {type: string, maxLength: 20}
        quantity: {type: integer, minimum: 1}
        speed: {type: string, enum: [slow, fast], default: slow}
"""


def test_import_openapi(start_gate, upstream, tmp_path, token, mark):
    # Shows that a configuration made from an API's own description passes its check and works.
    file, made = tmp_path / 'shop.yaml', tmp_path / 'gate.yaml'
    file.write_text(OPENAPI.replace('UPSTREAM', upstream.url))
    done = command('config', 'import-openapi', file)
    assert done.returncode == 0 and 'imported 3 of 3 write operations' in done.stderr, done
    made.write_text(done.stdout)
    assert command('config', 'check', made).returncode == 0
    gate = start_gate(upstream, done.stdout)
    routes = {f'{a["method"]} {a["path"]}' for a in gate.get('/.counterfoil/actions').json()['actions']}
    assert routes == {'POST /v1/orders', 'PUT /v1/orders/{id}', 'DELETE /v1/orders/{id}'}
    faults = assert_refused(gate, send(gate, '/v1/orders', {'item': 'x' * 21, 'quantity': 0}, token), token)
    assert set(faults) == {'/item', '/quantity'}
    order = {'item': 'lamp', 'quantity': 2}
    assert send(gate, '/v1/orders', order, token).outcome == 'created'
    assert send(gate, '/v1/orders', {**order, 'speed': 'slow'}, token).outcome == 'replayed'
    assert upstream.effects(since=mark) == 1


def test_the_help_page(start_gate, upstream):
    # Shows that the help page speaks of declared actions and of what they refuse.
    gate = start_gate(config=ruled(upstream, {'strict': ACTIONS['strict']}))
    text = gate.get('/.counterfoil/help').body.decode()
    for word in ('GET /.counterfoil/actions', 'command-invalid (422, fix)', 'reference-mutable (422, fix)',
                 'match an action are protected', 'Protected methods: POST PATCH;'):
        assert word in text, word
