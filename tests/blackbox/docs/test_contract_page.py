"""The examples of docs/reference/contract.md, on the page's own file. The expected results are read from its tables."""
import json
import re
import uuid

import pytest
import yaml

from contract.table.entrances import basic
from contract.table.rules import jwt
from harness.gate import ROOT, command
from harness.upstream import answer, drop
from harness.waiting import eventually
from harness.walk import blocks

PAGE = (ROOT / 'docs/reference/contract.md').read_text()
PATHS = {'payments': '/v1/payments', 'refunds': '/v1/orders/1/refunds', 'pulls': '/v1/pulls', 'tickets': '/v1/tickets',
         'emails': '/v1/emails'}
PAYMENT = {'invoice_id': 'INV-7', 'amount': 49, 'memo': 'May'}


def rows(heading):
    """The cells of the table whose first column has this heading."""
    lines = PAGE.split(f'\n| {heading} |')[1].split('\n\n')[0].splitlines()[2:]
    assert lines
    return [[cell.strip() for cell in line.split('|')[1:-1]] for line in lines]


def respond(status, body='{}'):
    return answer(int(status), [('Content-Type', 'application/json'), ('Location', '/v1/refunds/1')],
                  b'' if status == '204' else body.encode())


def responses(cell):
    """One for each status in a cell, or else a lost one."""
    return [respond(status) for status in re.findall(r'\b\d{3}\b', cell)] or [drop()]


def header(name, value):
    return {'headers': {name: value}}


def fields(**changed):
    return {'body': json.dumps(PAYMENT | changed)}


class Shop:
    """A client of the page's gateway. Each case has a tenant of its own, and so its own business keys."""

    def __init__(self, gate, upstream):
        self.gate, self.upstream = gate, upstream
        self.headers = {'Content-Type': 'application/json', 'Authorization': 'Bearer first', 'Cookie': 'session=a',
                        **self.api_key('shop')['headers']}

    def api_key(self, account, **more):
        return header('Counterfoil-Key', self.gate.key(account, 'bot', **more)['key'])

    def begin(self, action, *planned):
        self.path, self.case = PATHS[action], str(uuid.uuid4())
        self.body = json.dumps(PAYMENT if action == 'payments' else {'item': 'pump'})
        self.upstream.plan(self.path, *planned)

    def expect(self, cell, body=None, headers=(), suffix='', keyed=False):
        headers = {**self.headers, 'X-Shop': self.case, 'Idempotency-Key': keyed and self.case, **dict(headers)}
        path = self.path + suffix.partition('?')[0]
        before = len(self.upstream.seen(path))
        response = self.gate.post(self.path + suffix, body=(body or self.body).encode(),
                                  headers=[each for each in headers.items() if each[1]])
        result, problem = re.match(r'(\w+)(?: `([a-z-]+)`)?', cell).groups()
        context = cell, body, headers, response
        assert len(self.upstream.seen(path)) - before == (result == 'Sent'), context
        if result == 'Replayed':
            assert response.outcome in ('replayed', 'reused') and b'urn:counterfoil' not in response.body, context
        elif result != 'Sent':
            assert response.status == int(result), context
            assert not problem or response.json()['type'].endswith(':' + problem), context
        return response

    def operate(self, *arguments):
        done = command(*arguments, '--data', self.gate.data)
        assert done.returncode == 0, done.stderr


def configuration(upstream, same_user=False, pause=False, undeclared='record', **payments):
    """The page's file. It does not pause unless asked, because a table's unknown writes would add up to an outage."""
    [(_, text)] = blocks(PAGE, 'config')
    file = yaml.safe_load(text) | {'tokens': {'max_wait': '20ms'}, 'undeclared': undeclared}
    file['upstreams']['default'] = {'url': upstream.url, 'same_user': same_user, 'pause': pause}
    file['actions']['payments'] |= payments
    return json.dumps(file)


@pytest.fixture
def open_shop(start_gate, upstream):
    return lambda **settings: Shop(start_gate(None, configuration(upstream, **settings)), upstream)


def test_business_key_and_fingerprint(open_shop):
    shop = open_shop()
    requests = {
        'The same content': [{'keyed': True}],
        'A new idempotency key, or none': [header('Idempotency-Key', 'new'), {}],
        'Another task': [header('Counterfoil-Task', 'another')],
        'A final slash in its path': [{'suffix': '/'}],
        'Invoice `INV-8`': [fields(invoice_id='INV-8')],
        'Invoice `inv-7`': [fields(invoice_id='inv-7')],
        'Invoice `INV-7` in its body, and `INV-8` in its query': [{'suffix': '?invoice_id=INV-8'}],
        'An `invoice_id` that is missing, `null` or empty': [{'body': '{}'}, fields(invoice_id=None),
                                                             fields(invoice_id='')],
        "Invoice `INV-8` and the first payment's idempotency key": [fields(invoice_id='INV-8') | {'keyed': True}],
        'Its fields in another order, or other white space': [{'body': json.dumps(PAYMENT, sort_keys=True, indent=2)}],
        'The amount `49.0`': [fields(amount=49.0)],
        'Another `memo`, or none': [fields(memo='June'), {'body': '{"invoice_id": "INV-7", "amount": 49}'}],
        'The amount `490`, or the string `"49"`': [fields(amount=490), fields(amount='49')],
        'An extra field, even one that is `null`': [fields(note=None)],
        'An extra query parameter': [{'suffix': '?notify=1'}],
        'A form body instead of JSON': [{'body': 'invoice_id=INV-7&amount=49&memo=May',
                                         **header('Content-Type', 'application/x-www-form-urlencoded')}],
    }
    for case, result in [*rows('The next payment has'), *rows('The next payment for `INV-7` has'),
                         ('A final slash in its path', 'Replayed'),
                         ('Another `Accept-Language`, `X-Correlation-Id` or `X-Timestamp`', 'Replayed')]:
        shop.begin('payments')
        shop.expect('Sent', keyed=True)
        named_headers = [header(name, 'another') for name in re.findall('`(.*?)`', case)]
        for request in named_headers if '`X-' in case else requests[case]:
            shop.expect(result, **request)


def test_outcomes(open_shop):
    shop = open_shop()
    cases = [('refunds', each, result) for case, _, result in rows('The upstream') for each in responses(case)]
    for case, _, result in rows('The response'):
        action, status, body = re.fullmatch(r'`(\w+)`: `(\d+) (.*)`', case).groups()
        cases.append((action, respond(status, body), result))
    page = respond('200', '<h1>Maintenance</h1>')
    cases += [('payments', page, '503 `outcome-unknown`'), ('payments', respond('201', '{"id": 1}'), 'Replayed'),
              ('refunds', respond('204'), 'Replayed')]
    for action, response, result in cases:
        shop.begin(action, response)
        shop.expect('Sent')
        shop.expect(result)


@pytest.mark.parametrize('same_user', [False, True])
def test_callers(open_shop, same_user):
    shop = open_shop(same_user=same_user)

    def users(second):
        return [(header('Authorization', kind('ann', 1)), header('Authorization', kind(second, 2)))
                for kind in (jwt, basic)]

    pairs = {
        'Another API key of the same account': [({}, shop.api_key('shop'))],
        'An API key of another account, or one bound to another task': [({}, shop.api_key('other')),
                                                                        ({}, shop.api_key('shop', task='another'))],
        'Another bearer token or session cookie': [({}, header('Authorization', 'Bearer second')),
                                                   ({}, header('Cookie', 'session=b'))],
        'Another routing or analytics cookie': [({}, header('Cookie', 'session=a; AWSALB=1; _ga=2'))],
        'A new JWT or Basic password for the same user': users('ann'),
        'A JWT or Basic authentication for another user': users('bob'),
        'No credential, although the first had one': [({}, {'headers': {'Authorization': None, 'Cookie': None}})],
    }
    for case, *results in rows('The same payment comes with'):
        for first, second in pairs[case]:
            shop.begin('payments')
            shop.expect('Sent', **first)
            shop.expect(results[same_user].replace('403', '403 `other-caller`'), **second)


def test_tasks_and_attempts(open_shop):
    shop = open_shop()
    shop.begin('pulls')
    steps = [(*row[1:], 'main') for row in rows('Step')]
    steps += [('A', '2', 'Repair', 'Replayed', 'main'), ('A', '3', 'Fix', '422 `request-differs`', 'beta'),
              ('', '', 'Fix', '422 `business-key-missing`', 'main')]
    for task, attempt, title, result, branch in steps:
        shop.expect(result, json.dumps({'title': title, 'branch': branch}),
                    {'Counterfoil-Task': task, 'Counterfoil-Attempt': attempt})


@pytest.mark.every_case
@pytest.mark.parametrize('route, undeclared', [('tickets', 'record'), ('emails', 'keyed')])
def test_idempotency_keys(open_shop, route, undeclared):
    shop = open_shop(undeclared=undeclared)
    requests = {
        'The same content': [{}],
        'Another account': [shop.api_key('other')],
        'Another body': [fields()],
        'Another body, URL or tenant header': [fields(), {'suffix': '?notify=1'}, header('X-Shop', 'another')],
        'Another unknown header': [header('X-Worker', 'another')],
        'Another bearer token': [header('Authorization', 'Bearer second')],
        'No idempotency key': [header('Idempotency-Key', None)],
    }
    lost = 'Is unknown without a response'
    for first, case, result in [
            *rows('The first ticket'), ('Succeeded', 'No idempotency key', '400 `key-missing`'),
            ('Succeeded', 'A new idempotency key', 'Sent'), ('Succeeded', 'Another account', 'Sent'),
            (lost, 'A new idempotency key', 'Sent'), (lost, 'Another body', '422 `key-reused`')]:
        for response in responses(first.replace('Succeeded', '201')):
            requests['A new idempotency key'] = [header('Idempotency-Key', str(uuid.uuid4()))]
            shop.begin(route, response)
            shop.expect('Sent', keyed=True)
            for request in requests[case]:
                shop.expect('Sent' if route == 'emails' and 'key-missing' in result else result, keyed=True, **request)


def test_undeclared_writes(open_shop):
    for case, result in rows('`undeclared`'):
        shop = open_shop(undeclared=case.split('`')[1])
        shop.begin('payments')
        for each in result, 'Replayed' if 'Sent once' in result else result:
            shop.expect(each, suffix='/1/emails', keyed=True, **header('Counterfoil-Task', 'A'))
        shop.expect('403' if 'deny' in case else '400', suffix='.json')


def test_approvals(open_shop):
    shop = open_shop(approval={'when': 'always'})

    def approve(operation):
        def show():
            return shop.gate.operator(f'/api/operations/{operation}').json()
        shop.operate('approve', operation, '--yes', '--fingerprint', show()['fingerprint'])
        eventually(lambda: show()['state'] == 'completed')

    decisions = {
        'Awaits approval': lambda operation: None,
        'Was approved, so the gateway sent it': approve,
        'Was denied': lambda operation: shop.operate('deny', operation, '--why', 'too much'),
        'Was cancelled, or not approved in time': lambda operation: shop.operate('op', 'cancel', operation,
                                                                                 '--why', 'a mistake'),
    }
    for case, *results in rows('The payment'):
        for result, amount in zip(results, (49, 490), strict=True):
            shop.begin('payments')
            decisions[case](shop.expect('503 `approval-pending`').operation)
            shop.expect(result, **fields(amount=amount))


def test_outages(open_shop, upstream):
    shop = open_shop(pause=True)
    upstream.always('/', respond(503))
    shop.begin('payments', respond(201, '{"id": 1}'), respond(500), respond(503), drop())
    for invoice in 'paid', 'first', 'second', 'third':
        shop.expect('Sent', **fields(invoice_id=invoice))
    requests = fields(invoice_id='new'), fields(invoice_id='paid'), fields(invoice_id='first'), {'suffix': '/1/emails'}
    for (_, result), request in zip(rows('During a pause'), requests, strict=True):
        shop.expect(result, **request)


@pytest.mark.parametrize('edit, result', [({'may_differ': ['memo', 'amount']}, 'Replayed'),
                                          ({'unique': {'by': ['invoice_id', 'amount']}}, 'Sent')])
def test_an_edit_applies_to_a_stored_write(open_shop, upstream, edit, result):
    shop = open_shop()
    shop.begin('payments')
    shop.expect('Sent')
    shop.gate.stop()
    shop.gate.write_config(configuration(upstream, **edit))
    shop.gate.restart()
    shop.expect('Replayed')
    shop.expect(result, **fields(amount=490))
