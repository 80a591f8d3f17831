"""The files that a new user starts from: the examples, the packaged file and an OpenAPI import."""
import concurrent.futures
import re

import pytest
import yaml

from harness.gate import ROOT, command
from harness.openapi import STRING, document, operation, record, run_import
from harness.upstream import Hold, drop, held

UPSTREAM = 'upstreams: {default: {url: "http://127.0.0.1:9000"}}\n'
PAYMENT = 'actions:\n  payments:\n    route: POST /v1/payments\n    unique: {by: [invoice_id]}\n'
FIELDS = '    fields: {invoice_id: {type: string, required: true}}\n'
API = document({
    '/payments': operation({'allOf': [record(invoice_id=STRING), record(order=record(id=STRING))]},
                           operationId='pay', tags=['money'], parameters=[{'in': 'query', 'name': 'batch'}]),
    '/emails/{id}': {}, '/emails/{id}/cancel': {}, '/calls/{sid}.json': {},
    '/orders/{id}': {}, '/orders/preview': {},
    '/queue#send': {'operationId': 'send'}, '/queue#purge': {},
}, servers=[{'url': '/v1'}])


@pytest.fixture
def client_of(start_gate, upstream):
    def serve(text, **options):
        gate = start_gate(config=text.replace('http://127.0.0.1:9000', upstream.url), **options)
        key = command('key', 'create', '--account', 'shop', '--agent', 'bot', '--data', gate.data).stdout.strip()
        return lambda path, token=None, bearer='old', **body: gate.post(
            path, token, json=body, headers=[('Counterfoil-Key', key), ('Authorization', f'Bearer {bearer}')])
    return serve


def protect(directory, *rules, content=API, options=()):
    return run_import(directory, content, *options, *(f'--protect={rule}' for rule in rules))


def pay_four_times(post):
    attempts = ('a', 'old', 49), (None, 'old', 49), ('b', 'old', 490), ('c', 'renewed', 49)
    return [post('/v1/payments', key, bearer, invoice_id='7', amount=amount).status for key, bearer, amount in attempts]


def check(directory, text, *options):
    (directory / 'gate.yaml').write_text(text)
    return command('config', 'check', 'gate.yaml', *options, cwd=directory)


@pytest.mark.parametrize('source', ['starter', 'import', 'example', 'package'])
def test_a_starting_file_protects_writes(client_of, upstream, tmp_path, source):
    text = {'starter': lambda: command('config', 'example', '--starter').stdout,
            'import': lambda: protect(tmp_path, 'POST /payments by invoice_id').stdout,
            'example': lambda: command('config', 'example').stdout,
            'package': (ROOT / 'packaging/gate.yaml').read_text}[source]()
    checked = check(tmp_path, text)
    assert (checked.stdout, checked.stderr) == ('gate.yaml is valid\n', '')
    post, mark = client_of(text), upstream.mark()
    other = '/v1/emails/1/cancel'
    assert [post(other, 'k').outcome for _ in range(2)] == ['created', 'replayed']
    assert (post(other, 'k', 'renewed').status, post(other).status) == (403, 201)
    assert upstream.effects(since=mark) == 2
    # Only the import was told that an invoice is paid once. The others must not drop a second instalment.
    assert (pay_four_times(post), upstream.effects('/v1/payments', since=mark)) == \
        (([201, 201, 422, 403], 1) if source == 'import' else (4 * [201], 4))


def test_the_example_overrides_no_conditional_default():
    settings = yaml.safe_load(command('config', 'example').stdout)
    assert 'timeout' not in settings['upstreams']['default'] and 'header' not in settings['tokens']


def test_the_starters_comments_work(client_of, upstream, tmp_path):
    starter = command('config', 'example', '--starter').stdout
    text = re.sub(r'(?m)^( *)# ( *\w+:)', r'\1\2', starter).replace('https://ntfy.example.com', upstream.url)
    assert {'error_format', 'notify'} <= set(settings := yaml.safe_load(text))
    assert settings['upstreams']['default']['health'] == '/health'
    assert check(tmp_path, text).stderr == ''
    post, mark = client_of(text), upstream.mark()
    assert (pay_four_times(post), upstream.effects(since=mark)) == ([201, 201, 422, 201], 1)
    upstream.plan('/notes', drop())
    assert [post('/notes', 'lost').status for _ in range(2)] == [504, 201]
    assert len({each.get('Idempotency-Key') for each in upstream.seen('/notes', mark)}) == 1


def test_mistakes_do_not_lead_to_version_1(tmp_path):
    errors = check(tmp_path, 'version: 2\nundeclared: key\naccounts: {from: keys}\n' + UPSTREAM).stderr
    assert re.findall('; use (.*)', errors) == ['pass | deny | record | keyed', 'credential | key | jwt | header']
    assert '; pass --config FILE; `counterfoil config example --starter' in command('serve', cwd=tmp_path).stderr


@pytest.mark.parametrize('server', ['/v1', 'http://127.0.0.1:9000/v1'])
def test_rules_name_writes(tmp_path, server):
    for rules, paths in [
        ([], []),
        (['POST /v1/payments by /order/id,batch,header:X-Id per task for 7d'], ['/payments']),
        (['op:pay by order[id]'], ['/payments']),
        (['POST /emails/{name} per content'], ['/emails/{id}']),
        (['POST /emails* per task'], ['/emails/{id}', '/emails/{id}/cancel']),
        (['POST /calls/{sid}.json by sid'], ['/calls/{sid}.json']),
        (['POST /orders/* by id', 'POST /orders/preview per content'], ['/orders/{id}', '/orders/preview']),
        (['POST /queue per content'], ['/queue']),
    ]:
        done = protect(tmp_path, *rules, content={**API, 'servers': [{'url': server}]})
        assert done.returncode == 0 and 'warning' not in done.stderr, done.stderr
        actions = yaml.safe_load(done.stdout).get('actions', {}).values()
        assert [action['route'].split()[1].removeprefix('/v1') for action in actions] == paths


def test_an_imported_rule_takes_hold(tmp_path):
    action, = yaml.safe_load(protect(tmp_path, 'POST /queue per content for 10m hold 0s').stdout)['actions'].values()
    assert action['unique'] == {'per': 'content', 'for': '10m', 'hold': '0s'}


def test_a_rule_that_does_not_fit_is_an_error(tmp_path):
    for done, message in [
        (protect(tmp_path, 'POST /payment by id'), '`POST /payment by id` matches no write'),
        (protect(tmp_path, 'PUT /payments per task'), 'matches no write'),
        (protect(tmp_path, 'POST /queue per task', options=['--tag', 'money']), 'matches no selected write'),
        (protect(tmp_path, 'POST /payments'), 'it needs `by`'),
        (protect(tmp_path, 'POST /payments by invoice'), 'no field `invoice`; choose one such as invoice_id, order'),
        (protect(tmp_path, 'POST /payments per task', 'op:pay per content'), 'two rules match'),
        (protect(tmp_path, 'POST /orders/* by id'), 'would also catch requests to `/orders/preview`'),
        (protect(tmp_path, 'POST /emails/{name} by name'), '/emails/{id} has no parameter `name`'),
        (protect(tmp_path, 'op:send per task'), 'would also catch requests to `/queue#purge`'),
        (protect(tmp_path, content=document({})), 'no write operations'),
    ]:
        assert (done.returncode, done.stdout) == (2, '') and message in done.stderr


def test_every_step_of_a_nested_field_is_checked(tmp_path):
    lines = {'type': 'array', 'items': record(sku=STRING)}
    api = document({'/events': operation(record(data=record(attributes=record(unique_id=STRING), lines=lines,
                                                            extra={'type': 'object'})))})
    for field, status, message in [
        ('/data/attributes/unique_id', 0, None), ('data[attributes][unique_id]', 0, None),
        ('/data/lines/0/sku', 0, None), ('/data/lines/0/skew', 0, 'such as /data/lines/0/sku'),
        ('/data/attributes/uniqe_id', 0, 'such as /data/attributes/unique_id'),
        ('unique_id', 2, 'did you mean /data/attributes/unique_id?'),
        ('/data/unique_id', 0, 'did you mean /data/attributes/unique_id?'),
        ('/data/extra/id', 0, 'cannot confirm the field'),
    ]:
        done = protect(tmp_path, f'POST /events by {field}', content=api)
        assert done.returncode == status and (message in done.stderr if message else 'warning' not in done.stderr), done


def test_an_imported_file_waits_for_a_slow_write(client_of, upstream, tmp_path, clock):
    """It needs no `timeout` for that."""
    post = client_of(protect(tmp_path, 'POST /payments by invoice_id').stdout, env=clock.env)
    hold, mark = Hold(), upstream.mark()
    upstream.plan('/v1/payments', held(hold))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        first = pool.submit(post, '/v1/payments', invoice_id='7')
        hold.wait_entered()
        clock.advance(40)
        assert post('/v1/payments', invoice_id='8').status == 201
        hold.release()
        assert (first.result().status, upstream.effects(since=mark)) == (201, 2)


def test_advice_for_a_mistake_is_valid_in_version_2(tmp_path):
    cap = PAYMENT + '    caps:\n      - '
    for text, advice in [
        ('undeclared:\n', 'has no value; use pass | deny | record | keyed\n'),
        (cap + 'max: 5,000\n', 'without separators or a unit, such as 500000'),
        (cap + '{max: 5,000}\n', 'write numbers without commas'),
        (cap + '{count: 100, per: day}\n', 'either writes, or amount'),
    ]:
        assert advice in check(tmp_path, 'version: 2\n' + UPSTREAM + text).stderr


def test_console_finds_the_gateway_of_a_file(start_gate, upstream, tmp_path):
    gate = start_gate(config=(text := 'version: 2\n' + UPSTREAM.replace('http://127.0.0.1:9000', upstream.url)))
    (tmp_path / 'served.yaml').write_text(f'{text}data: {gate.data}\n')
    done = command('console', '--config', tmp_path / 'served.yaml')
    assert done.returncode == 0 and done.stdout.startswith('http://127.0.0.1:'), done


def test_a_field_of_an_undescribed_body_gets_a_warning(tmp_path):
    done = protect(tmp_path, 'POST /emails/* by to')
    assert done.returncode == 0 and 'cannot confirm the field `to`' in done.stderr
