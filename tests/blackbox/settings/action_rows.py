"""An action's requests, fields, rules, outcomes and approvals."""
import json

from harness.client import Connection
from harness.remote_mcp import returns
from harness.webhooks import SECRET, payload, private_file, sign

from .steps import action, call, lose, other_job, pay, reply, sent, shown, stalls, state, status, wait

NO_KEY = {'unique': None}
API_KEYS = {'/accounts.from': 'key'}
INVALID, REUSED, DIFFERS = 'command-invalid', 'key-reused', 'request-differs'
NO_TOOLS = ('serve',)  # tool calls have their own endpoint there


def field(type, **more):
    return {'fields.x': {'type': type, **more}}


def second(**options):
    """The same business key, twice."""
    return pay(**options), pay(**options)


# Requests

MUTATION = {'query': 'mutation { charge(invoice: "A") { id } }'}
RPC = {'jsonrpc': '2.0', 'id': 1, 'method': 'charge', 'params': {'invoice': 'A'}}
RPC_KEY = {'unique.by': ['/params/invoice'],
           'fields.params': {'type': 'object', 'fields': {'invoice': {'type': 'string'}}}}
TYPED = NO_KEY | field('integer')

action('route', 'POST /pay', {}, pay(), pay(), gives='replayed', other='POST /other')
action('summary', 'Pays {invoice}', field('string'), pay(), shown('Pays '))
action('upstream', 'second', {'/upstreams.second': lambda site: {'url': site.api.url, 'preserve_host': True}},
       pay(), shown('"upstream": "second'))
action('mutation', 'charge', {'/graphql': ['/pay']}, reply({'data': {'charge': {'id': 1}}}), pay(body=MUTATION),
       other_job, pay(body=MUTATION), gives='replayed', other='refund')
action('operation', 'charge', RPC_KEY, pay(body=RPC), pay(body=RPC | {'id': 2}), gives='replayed', other='refund')
action('tool', 'shop/pay', {}, call(), call(), gives='replayed', other='shop/other', api='tool', not_at=NO_TOOLS)
action('fields', {'x': {'type': 'integer'}}, {}, pay(x='text'), gives=INVALID)
action('unknown_fields', 'refuse', field('string'), pay(y=1), gives=INVALID, other='keep')
action('optional_body', True, TYPED, pay(body=b'', headers={'Content-Type': ''}), gives='sent')
action('other_bodies', True, TYPED, pay(body=b'<a/>', headers={'Content-Type': 'text/xml'}), gives='sent')
action('lenient', True, TYPED, pay('POST /pay?x=2', x=1), gives='sent')
action('if_invalid', 'forward', TYPED, pay(x='text'), gives='sent')
action('headers', ['Accept-Language'], NO_KEY, pay(key='k'), pay(key='k', headers={'Accept-Language': 'de'}),
       gives=REUSED)
action('max_body', 30, {}, pay(memo='m' * 30), gives='body-too-large')
action('max_response', 10, {}, *second(), gives='response-not-retained')
action('retention', '1s', NO_KEY | {'/tokens.tombstones': '100ms'}, pay(key='k'), wait(1.5), other_job, pay(key='k'),
       gives='sent')
action('timeout', '100ms', {}, stalls('/pay', {}), pay(), lambda site: status(site) >= 500)
action('dispatch', 'outbox', NO_KEY, pay(), status, gives=202)
action('client_mode', 'transparent', NO_KEY | {'dispatch': 'outbox'}, pay(headers={'Prefer': ''}), status, gives=201)
action('natural', True, NO_KEY, lose(key=''), pay(key=''), gives='sent')


IN_BODY = {'token.from': 'body', 'token.pointer': '/x', 'fields.y.type': 'string', **field('string', required=True)}
REUSES_X = pay(key='', x='k', y='1'), pay(key='', x='k', y='2', invoice='B')
action('token.from', 'body', IN_BODY | {'token.pointer': lambda site: None if site.is_control else '/x'}, *REUSES_X,
       gives=REUSED, other='header')
action('token.pointer', '/x', IN_BODY, *REUSES_X, gives=REUSED, other='/y')
action('token.header', 'X-Once', {}, pay(key='', headers={'X-Once': 'k'}),
       pay(key='', headers={'X-Once': 'k'}, invoice='B'), gives=REUSED)
action('token.scope', 'action', NO_KEY | IN_BODY | {'/actions.other.route': 'POST /other'}, pay('POST /other', key='k'),
       pay(key='', x='k'), gives='sent')

# Fields

action('fields.*.type', 'integer', {}, pay(x='text'), gives=INVALID, other='string')
action('fields.*.required', True, field('string'), pay(), gives=INVALID)
action('fields.*.nullable', True, field('string'), pay(x=None), gives='sent')
for name, value, type, invalid in [
        ('enum', ['a'], 'string', 'b'), ('min_length', 2, 'string', 'a'), ('max_length', 1, 'string', 'ab'),
        ('pattern', '^a$', 'string', 'b'), ('minimum', 2, 'integer', 1), ('maximum', 1, 'integer', 2),
        ('fields', {'a': {'type': 'string'}}, 'object', {'a': 1}), ('items', {'type': 'string'}, 'array', [1]),
        ('min_items', 1, 'array', []), ('max_items', 0, 'array', [1])]:
    action(f'fields.*.{name}', value, field(type), pay(x=invalid), gives=INVALID)
action('fields.*.unknown_fields', 'keep', field('object', fields={'a': {'type': 'string'}}), pay(x={'b': 1}),
       gives='sent')
action('fields.*.currency', 'JPY', field('money', unit='major'), pay(x=1.5), gives=INVALID, other='EUR')
action('fields.*.unit', 'major', field('money', currency='EUR'), pay(x=1.5), gives='sent')
action('fields.*.default', 1, field('integer') | {'unique.by': ['x']}, pay(x=1), pay(), gives='replayed', other=2)
action('fields.*.server_assigned', True, field('integer'), pay(key='k', x=1), pay(key='k', x=2), gives='replayed')
action('fields.*.searchable', True, field('string'), pay(x='needle'),
       lambda site: site.operation in site.shell.run('op', 'explain', 'needle', '--data', site.shell.data).stdout)

# Business keys, locks and budgets

action('unique.by', ['invoice'], field('integer'), pay(x=1), pay(x=2), gives=DIFFERS, other=['x'])
action('unique.for', '1s', {}, pay(), wait(1.5), pay(memo=1), gives='sent')
action('unique.scope', 'account', API_KEYS, pay(), pay(account='other'), gives='sent')
action('unique.ignore_case', True, {}, pay(), pay(invoice='a'), gives='replayed')
action('unique.per', 'content', {'unique.by': lambda site: ['invoice'] if site.is_control else None}, *second(),
       gives='sent')
action('unique.without', ['id'], {'route': 'POST /pay/{id}'}, pay('POST /pay/1'), pay('POST /pay/2'), gives='replayed')
action('unique.hold', '0s', {'unique': {'per': 'content'}}, lose(), pay(), gives='sent')
action('unique.confirm', True, {'unique': {'per': 'content'}}, pay(), pay(), gives='possible-repeat')
action('may_differ', ['memo'], {}, pay(), pay(memo=1), gives='replayed')
action('downstream_key.from', 'gateway', {'downstream_key': {'header': 'Idempotency-Key'}}, pay(key='own-key'),
       sent('Idempotency-Key: own-key'), gives=False)

LOCK = {'lock.on': ['x'], **field('string', required=True), 'fields.y': {'type': 'integer', 'default': 0}}
OTHER_LOCK = {'/actions.other': {'route': 'POST /other', 'fields': {'invoice': {'type': 'string', 'required': True}},
                                 'lock': {'on': ['invoice'], 'resource': 'site'}}}
action('lock.on', ['x'], LOCK, lose(x='a'), pay(x='a', y=1, invoice='B'), gives='lock-held', other=['y'])
action('lock.resource', 'site', LOCK | OTHER_LOCK, lose(x='A'), pay('POST /other'), gives='lock-held')
action('lock.scope', 'global', LOCK | API_KEYS, lose(x='a'), pay(x='a', invoice='B', account='other'),
       gives='lock-held')
action('lock.held', 'queue', LOCK, lose(x='a'), pay(x='a', invoice='B'), gives='operation-queued')
action('lock.version', 'y', LOCK, pay(x='a', y=3), gives='version-mismatch')
action('lock.fencing', 'X-Fence', LOCK, pay(x='a'), sent('X-Fence: '))

MONEY = {'type': 'money', 'unit': 'minor', 'currency': 'EUR', 'required': True}
BUDGET_FIELDS = {'x': MONEY, 'y': MONEY, 'invoice': {'type': 'string', 'required': True},
                 'of': {'type': 'string', 'default': 'none'}}
OPENS, SPENDS = {'opens_budget': {'id': '/id', 'amount': 'x'}}, {'budget': {'of': 'invoice', 'amount': 'x'}}
OPENER, SPENDER = ({'fields': BUDGET_FIELDS, **own,
                    '/actions.other': {'route': 'POST /other', 'fields': BUDGET_FIELDS, **other}}
                   for own, other in ((OPENS, SPENDS), (SPENDS, OPENS)))
PAYMENT, REFUND = (reply({'id': 'A'}), pay(x=5, y=9)), pay('POST /other', x=6, y=1)
OVERDRAWS = reply({'id': 'A'}, path='/other'), pay('POST /other', x=5, y=5), pay(x=6, y=1)
action('opens_budget.id', '/id', OPENER, *PAYMENT, REFUND, gives='budget-exceeded', other='/other')
action('opens_budget.amount', 'x', OPENER, *PAYMENT, REFUND, gives='budget-exceeded', other='y')
action('opens_budget.for', '1s', OPENER | {'retention': '1s', 'unique.for': '1s'}, *PAYMENT, wait(1.5), REFUND,
       gives='budget-unknown')
action('budget.of', 'invoice', SPENDER, *OVERDRAWS, gives='budget-exceeded', other='of')
action('budget.amount', 'x', SPENDER, *OVERDRAWS, gives='budget-exceeded', other='y')
action('budget.if_unknown', 'allow', SPENDER, pay(x=1, y=1), gives='sent')
CAPS = [{'writes': 1, 'per': 'day'}]
action('caps', CAPS, API_KEYS, pay(), pay(invoice='B'), gives='cap-exceeded')
for name, value, error in (('writes', 0, '1 to'), ('per', 'week', 'week'), ('amount', 'x', 'either writes or'),
                           ('max', 5, 'either writes or'), ('currency', 'EUR', 'either writes or')):
    action(f'caps.*.{name}', value, {'caps': CAPS, **API_KEYS}, says=error)  # contract/test_caps.py has the effects

# Outcomes

DECLINED = reply({'state': 'declined'}, headers={'X-State': 'declined'}), pay(), state
CONDITION = [{'at': '/state'}]
for name, code, result in ('not_sent', 500, 'queued'), ('unknown', 400, 'unknown'), ('completed', 302, 'completed'), \
                          ('failed', 500, 'failed'):
    action(f'statuses.{name}', [code], {}, reply({}, code), pay(), state, gives=result)
for name, result in ('failed', 'failed'), ('unknown', 'unknown'), ('exists', 'failed'), ('not_sent', 'queued'):
    action(f'{name}_when', CONDITION, {}, *DECLINED, gives=result)
action('succeeded_when', [{'at': '/id'}], {}, *DECLINED, gives='unknown')
for name, value, other in ('at', '/state', '/other'), ('is', 'declined', 'no'), ('in', ['declined'], ['no']), \
                          ('contains', 'clin', 'no'):
    action(f'failed_when.*.{name}', value, {'failed_when': CONDITION}, *DECLINED, gives='failed', other=other)
for name, value in ('status', 200), ('header', 'X-State'):
    action(f'failed_when.*.{name}', value, {'failed_when': CONDITION}, says='not_sent_when')
for other in {'status': 400, 'header': 'X-State'}, {'status': 200, 'header': 'X-Other'}:
    action('not_sent_when', [{'status': 200, 'header': 'X-State'}], {}, *DECLINED, gives='queued', other=[other])
action('response.reference', '/n', {}, reply({'n': 'r1'}), pay(), shown('"reference": "r1"'))
action('response.resource', '/n', {}, reply({'n': '/r/1'}), pay(), shown('"resource": "/r/1"'))


def tool_fails(site):
    site.api.on('tools/call', returns(result={'content': [{'type': 'text', 'text': 'declined'}], 'isError': True}))


action('failed_when.*.tool_error', 'declin*', {'failed_when.*.at': '/content/0/text'}, tool_fails, call(), state,
       gives='failed', other='other*', api='tool', not_at=NO_TOOLS)
action('errors', 'final', {}, tool_fails, call(), state, gives='failed', api='tool', not_at=NO_TOOLS)

# Approvals

ASKS, PENDING = {'approval.when': 'always', **API_KEYS}, 'approval-pending'


def admin(site, path, body=None, key=None):
    key = key or (site.shell.data / 'admin-token').read_text().strip()
    with Connection(site.admin_port()) as connection:
        return connection.request('POST' if body else 'GET', '/api' + path, {'Authorization': f'Bearer {key}'},
                                  body and json.dumps(body).encode()).json()


def approver_sees(text):
    return lambda site: text in json.dumps(admin(site, f'/approvals/{site.operation}'))


def approve(site):
    key = admin(site, '/keys', {'account': 'shop', 'agent': 'ann', 'role': 'approver'})['key']
    fingerprint = admin(site, f'/approvals/{site.operation}')['fingerprint']
    admin(site, f'/approvals/{site.operation}/approve', {'fingerprint': fingerprint}, key)


action('approval.when', 'always', ASKS | field('string'), pay(x='a'), gives=PENDING, other=[{'field': 'x', 'is': 'b'}])
action('approval.when.*.field', 'x', field('string') | {'approval.when.*.is': 'b'}, pay(x='b'), gives=PENDING,
       other='invoice')
for name, value, other, type, given in [('is', 'a', 'b', 'string', 'a'), ('in', ['a'], ['b'], 'string', 'a'),
                                        ('matches', '^a', '^b', 'string', 'a'), ('over', 1, 2, 'integer', 2)]:
    action(f'approval.when.*.{name}', value, field(type) | {'approval.when.*.field': 'x'}, pay(x=given), gives=PENDING,
           other=other)
action('approval.when.*.currency', 'USD', field('money', currency='y', unit='minor') | {
    'fields.y': {'type': 'string', 'required': True}, 'approval.when': [{'field': 'x', 'over': 5}]},
       pay(x=1, y='EUR'), gives=PENDING, other='EUR')
action('approval.when.*.first_use', 'agent', API_KEYS | field('string') | {
    'approval.when': lambda site: [{'field': 'x', 'is': 'b'} if site.is_control else {}]}, pay(x='a'), gives=PENDING)
for name, value in ('approvers', 2), ('by.roles', ['operator']), ('by.accounts', ['finance']):
    action(f'approval.{name}', value, ASKS, pay(), approve, state, gives='awaiting_approval')
action('approval.expires', '1s', ASKS, pay(), wait(1.5), state, gives='cancelled', is_late=True)
for name in 'summary', 'consequence', 'class':
    action(f'approval.{name}', 'costly', ASKS, pay(), approver_sees('costly'))
action('approval.reversible', True, ASKS, pay(), approver_sees('"reversible": true'))
action('fields.*.secret', True, ASKS | field('string'), pay(x='needle'), approver_sees('needle'), gives=False)


def offered_tools(site):
    """Those of the gateway's own MCP server."""
    site.stop()
    return json.dumps(site.shell.attach(*site.config).request('tools/list'))


action('fields.*.description', 'A note', field('string') | {'/proxy': None, '/accounts': None},
       lambda site: 'A note' in offered_tools(site))

# Inbound webhooks


def secrets(text):
    return lambda site: [private_file(site.shell.home / 'secrets', text.encode())]


def deliver(event='e1', sender='webhook', age=0):
    return lambda site: site.pay(key='', body=payload(event), headers=sign(sender, event, payload(event), age))


def is_accepted(site):
    return status(site) < 300


INBOX = NO_KEY | {'inbox.secrets': secrets(SECRET)}
action('inbox.secrets', secrets(SECRET), INBOX, deliver(), is_accepted, other=secrets('whsec_' + 'A' * 32))
action('inbox.scheme', 'github', INBOX, deliver(sender='github'), is_accepted)
action('inbox.tolerance', '1h', INBOX, deliver(age=900), is_accepted)
action('inbox.id', '/attempt', INBOX, deliver(), deliver('e2'),
       lambda site: len(admin(site, '/operations')['operations']),
       gives=1)
