"""What a run says about business keys before its command starts."""
import pytest

from harness.upstream import answer

from . import test_named as named
from .test_named import BY_INVOICE, INVOICE, PAY
from .test_free_key import free, newest

start, file = named.start, named.file
FREES = 'frees the business keys'


@pytest.fixture
def said(shell, plain):
    def before_command(*options, host=f'127.0.0.1:{plain.port}'):
        ran = shell.under([*options, '--host', host], ['sh', '-c', 'echo STARTED >&2'])
        assert ran.returncode == 0, ran.stderr
        return ran.stderr.partition('STARTED')[0]
    return before_command


def by(*fields, route='POST /pay'):
    return {'route': route, 'unique': {'by': list(fields)}}


def test_changed_by_is_announced_once(start, said, file):
    assert start('--only', 'POST /v1/pay by invoice,payer').result('/v1/pay', {'invoice': 1, 'payer': 2}) == 'obj_1'
    for same in ('POST /v1/pay by payer,/invoice for 1h', 'POST /v1/* by invoice,payer', 'POST /v1/refund by order'):
        assert FREES not in said('--only', same), same
    assert FREES not in said('--only', 'POST /v1/pay by order', host='127.0.0.1:1')
    for other in ('POST /v1/pay by invoice', 'POST /v1/* by order', 'POST /v1/pay'):
        assert said('--only', other).count(FREES + ' that were stored by invoice,payer') == 1, other
    assert FREES not in said('--only', 'POST /v1/pay')
    assert FREES in said('--only', 'POST /v1/pay by order', host='127.0.0.1')
    assert FREES not in said(*file(by('payer', 'invoice'), base='/v1'))
    assert FREES in said(*file(by('payer'), base='/v1'))


def test_route_parameters_count(start, said, file, shell):
    route = 'POST /{shop}/pay'
    assert start(*file(by('shop', 'invoice', route=route), base='/v1')).result('/v1/a/pay', {'invoice': 1}) == 'obj_1'
    assert FREES in said(*file(by('invoice', route=route), base='/v1'))
    assert FREES not in said(*shell.configure(), '--only', 'POST /v1/*/pay by invoice')
    assert FREES in said(*shell.configure(), '--only', 'POST /v1/*/pay by order')


def test_nothing_is_said_if_no_write_holds_a_key(shell, start, said, plain):
    agent = start(*BY_INVOICE)
    plain.plan('/pay', answer(400))
    assert agent.pay() == 400 and agent.pay().startswith('obj') and free(shell, newest(shell)).returncode == 0
    assert FREES not in said('--only', 'POST /pay by order')


def test_each_change_has_its_line(start, said):
    agent = start(*BY_INVOICE, '--only', 'op:send by to', '--only', 'op:unused by to')
    agent.pay()
    agent.result('/rpc', {'jsonrpc': '2.0', 'id': 1, 'method': 'send', 'params': {'to': 'ann'}})
    assert said('--only', 'POST /pay by x', '--only', 'op:se* by x', '--only', 'op:unused by x').count(FREES) == 2


@pytest.mark.slow
def test_wrapper_announces_it(shell):
    for field in ('invoice', 'invoice', 'order'):
        assert FREES not in (shell.wrapper_log.read_text() if shell.clients else '')
        shell.connect('--only', f'tool:write by {field}').call(invoice='A', order='B')
    assert FREES in shell.wrapper_log.read_text() and shell.effects() == 2


def test_run_warns_if_a_new_token_would_get_past_a_key(said, file):
    def warns(scope, **settings):
        action = {**PAY, **INVOICE, 'unique': {'by': ['invoice'], **scope}}
        return 'from: project' in said(*file(action, **{'undeclared': 'protect', **settings}))
    assert warns({}) and warns({'scope': 'account'})
    assert not (warns({'scope': 'global'}) or warns({}, undeclared='record') or warns({}, accounts={'from': 'project'}))
