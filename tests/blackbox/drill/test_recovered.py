"""What a drill finds beyond the counts: wrong recovered responses, failing probes, refusals and undone writes."""
import json

import pytest

from harness.drilled import PAY, Handler

from . import test_local_servers as local
from .test_command import KEYED, probed

PAYS = '''send /v1/payments '{"invoice": "INV-1", "customer": "acme", "order": {"city": "Oslo"}}' '''
REFUNDS = PAYS + '\nsend /activate {} || { send /v1/refunds {}; exit 1; }'
RIGHT = {'id': 1, 'data': {'made': True}}


def configure(user, pay):
    user.configure(actions={'pay': {'route': PAY, **pay}, 'activate': {'route': 'POST /activate', 'natural': True}})


def recovering(body, status=201, **changes):
    return probed(found={'status': 200, 'at': '/data/0', 'as': status, 'body': body}, **changes)


def change_searches(user, change):
    class Changed(Handler):
        def respond(self, status, value):
            super().respond(status, change(value) if '?' in self.path else value)
    user.api.RequestHandlerClass = Changed


def test_right_probe_passes_without_waiting_for_settle(user):
    configure(user, recovering(RIGHT, settle='1h'))
    ran = user.drill('lost-response error-before', '--strict', script=PAYS)
    assert (ran.returncode, user.api.counts()) == (0, [1] * 4)
    assert [case['seen'].partition('; ')[2] for case in ran.cases] == [
        '', 'a real run waits 1h (settle); needed a second start']


@pytest.mark.parametrize('settings', [{}, {'dispatch': 'outbox'}])
def test_settle_is_shortened_for_every_sender(user, settings):
    configure(user, {**recovering(RIGHT, settle='1h'), **settings})
    ran = user.drill('error-before', script=PAYS + '--retry 3')
    assert (ran.results, user.api.counts()) == (['once'], [1] * 3) and 'waits 1h' in ran.stdout


@pytest.mark.slow
def test_write_that_left_keeps_its_settle(user):
    """The search lags for longer than the shortened time."""
    lag = iter([{'data': []}] * 3)
    change_searches(user, lambda value: next(lag, value))
    configure(user, recovering(RIGHT, settle='1h', every='1s'))
    assert user.drill('error-after', script=PAYS).results == ['once'] and user.api.counts() == [1] * 3


@pytest.mark.parametrize('body, status, defect', [
    (RIGHT, 200, 'has status 200 instead of 201'),
    ({'id': '{result/none}', 'data': {'other': 1}}, 201, 'lacks /id, /data/made'),
    ({'id': '', 'data': []}, 200, 'has status 200 instead of 201, and lacks /id, /data/made'),
])
def test_strict_drill_fails_a_wrong_response(user, body, status, defect):
    configure(user, recovering(body, status))
    ran = user.drill('error-after', '--strict', script=PAYS)
    assert (ran.returncode, ran.results) == (1, ['wrong']) and ran.cases[0]['seen'].endswith(defect)


def test_warning_is_in_every_report(user):
    forms = ('table', 'tap', 'junit', 'json', 'html')
    configure(user, recovering({'id': 1}))
    ran = user.drill('lost-response', *[f'--report={form}={form}' for form in forms], script=PAYS)
    assert ran.returncode == 0
    for form in forms:
        assert 'warning: the recovered response lacks /data/made' in (user.home / form).read_text()


def test_program_rejects_a_recovered_response(user):
    configure(user, probed())
    ran = user.drill('lost-response', script=PAYS + '| grep made')
    assert ran.results == ['stuck'] and 'after a recovered response, the command exits' in ran.stdout
    assert 'found.body' in ran.stdout and 'unique' not in ran.stdout


@pytest.mark.parametrize('case, change, fields', [
    ('error-before', lambda value: {**value, 'unread': 3, 'spam': {'a': 1, 'b': 2}}, '/unread /spam/a /spam/b'),
    ('error-after', lambda _: {'data': [{'invoice': 'INV-1', 'customer': 'other', 'order': {'city': 'Rome'}}]},
     '/customer /order/city'),
], ids=['unknown', 'contradicting'])
def test_reason_names_every_field(user, case, change, fields):
    change_searches(user, change)
    configure(user, probed())
    case, = user.drill(case, script=PAYS).cases
    for text in (case['advice'], json.dumps(case['events'])):
        assert 'probe GET /v1/payments?invoice=INV-1 (status 200)' in text and 'found: {' not in text
        assert all(f'`{field}`' in text for field in fields.split())


@pytest.mark.parametrize('ending, result', [('', 'stuck'), ('|| true', 'once')])
def test_refused_retry_shows_what_differed(user, ending, result):
    configure(user, KEYED)
    ran = user.drill('restart', script=PAYS.replace('acme', "'$$'") + ending)
    assert ran.results == [result] and 'request-differs in customer' in ran.stdout
    assert ran.stdout.index('to `by`') < ran.stdout.index('may_differ: [customer]')


def test_replay_after_a_refund_fails(user):
    """A restart refunds nothing."""
    configure(user, KEYED)
    ran = user.drill('activate error-before restart', script=REFUNDS)
    assert (ran.returncode, ran.results, user.api.counts('/v1/refunds')) == (1, ['undone', 'once'], [0, 0, 1, 0])
    assert f'{PAY} was replayed after POST /v1/refunds' in ran.stdout


@pytest.mark.parametrize('options, script', [
    (['--check', 'true'], REFUNDS),
    ([], 'send /activate {} || send /alert {}\n' + PAYS),
], ids=['check', 'no replay'])
def test_extra_write_that_passes(user, options, script):
    configure(user, KEYED)
    ran = user.drill('activate error-after', *options, script=script)
    assert ran.returncode == 0 and f'warning: {PAY} was replayed' not in ran.stdout


def test_per_task_needs_no_option(user):
    configure(user, {'unique': {'per': 'task'}})
    ran = user.drill('error-after restart', script=PAYS)
    assert (ran.results, user.api.counts()) == (['held', 'once'], [1] * 4)
    assert 'a real run needs --task' in ran.stderr and '`marker`' in ran.stdout


def test_script_is_not_read_as_a_scenario(user):
    (user.home / 'agent.sh').write_text(PAYS)
    ran = user.run('drill', '--', 'sh', 'agent.sh')
    assert ran.returncode == 2 and 'needs --config' in ran.stderr and 'agent.sh:' not in ran.stderr


@pytest.mark.parametrize('body, results', [('{result}', ['once'] * 2), ({'id': '{result/id}'}, ['once', 'wrong'])])
def test_tool_result_is_compared(user, body, results):
    user.reset += '; echo reset >>ledger'
    probe = {'call': 'find', 'with': {'invoice': '{invoice}'}, 'absent': {'empty': '/structuredContent/payments'},
             'found': {'at': '/structuredContent/payments/0', 'body': body}, 'settle': '1h'}
    local.configure(user, pay={**local.PAY, 'probe': probe})
    ran = user.drill('error-before error-after', '--strict', script=local.agent())
    assert (ran.results, local.payments(user)) == (results, [1, 1])
    assert ('lacks /invoice, /amount' in ran.stdout) == ('wrong' in results)


def test_mutation_with_a_command_probe(user):
    (user.home / 'find.sh').write_text('''echo '{"found": true, "response": {"id": 1, "data": {"made": null}}}' ''')
    action = {'route': 'POST /graphql', 'mutation': 'made', **KEYED, 'probe': {'command': ['sh', 'find.sh', 'hidden']}}
    user.configure(upstream={'graphql': ['/graphql']}, actions={'made': action})
    ran = user.drill('error-after', '--strict',
                     script='''send /graphql '{"query": "mutation { made(invoice: 7) }"}' ''')
    assert (ran.results, user.api.counts('/graphql')) == (['wrong'], [1] * 3)
    assert 'lacks /data/made' in ran.stdout and 'probe command sh find.sh: ' in ran.stdout
