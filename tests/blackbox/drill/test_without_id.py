"""`init` declares a write that has no ID, and the drill names the declaration that stops its duplicate."""
import json
import re
import shlex

import pytest
import yaml

from harness.drilled import PAY, PAYS_TWO
from harness.init_writes import WRITES, written
from harness.rules import said

from .test_init_protect import PROTECT, run, typed
from .test_local_servers import agent

CONTENT = {'per': 'content'}
PERIOD = {'per': 'content', 'for': '10m'}
EQUAL = PAYS_TWO.replace('1 2', '1 1')


def advised(case):
    """The `per: content` declaration in a case's advice."""
    return yaml.safe_load(re.search(r'unique: \{per: content.*?\}', case['advice'])[0])


@pytest.mark.parametrize('kind', ['route', 'form', 'mutation', 'aws', 'tool'])
def test_printed_option_declares_the_write(user, kind):
    """It is printed only for the write that has no rule."""
    script = WRITES[kind][0] + '\n' + PAYS_TWO
    [option] = re.findall('not named.*: (--protect .*)', user.init(*PROTECT, script=script).stderr)
    user.file.unlink()
    assert 'not named' not in user.init(*PROTECT, *shlex.split(option), script=script).stderr
    assert CONTENT in [action['unique'] for action in written(user)['actions'].values()]
    assert user.drill('timeout', '--skip', 'payments', script=script).results == ['once']
    assert len(user.api.runs[-1]) == 3


def test_different_messages_stay_different(user):
    """The terminal does not offer may_differ, and the option gets a warning."""
    assert 'may differ' not in typed(user, ['n', 'once', 'per content for 10m', '', '', '']).stderr
    action = written(user)['actions']['payments']
    assert action['unique'] == PERIOD and 'may_differ' not in action
    assert run(user, PAYS_TWO * 2).returncode == 0 and len(user.api.runs[0]) == 4
    user.file.unlink()
    assert 'differ only in invoice' in user.init('--protect', f'{PAY} per content', '--may-differ', 'invoice').stderr


def test_wrong_form_is_explained_before_the_command(user):
    for rule, remedy in [('by to per content', 'without `by`'), ('per content by to', 'without `by`'),
                         ('per task per content', 'only once'), ('per content for', 'such as 10m'),
                         ('per contents', 'per content [for'), ('per content 10m', 'per content [for'),
                         ('per content for soon', 'duration')]:
        ran = user.init('--protect', f'{PAY} {rule}')
        assert ran.returncode == 2 and remedy in ran.stderr and user.api.runs == [[]], rule


@pytest.mark.every_case
@pytest.mark.parametrize('pay, case, after', [(None, 'error-after', 'held'), ({'unique': CONTENT}, 'restart', 'once')])
def test_duplicate_fails_until_the_advice_is_followed(user, pay, case, after):
    user.configure(pay)
    ran = user.drill(case)
    assert (ran.returncode, ran.results, user.api.counts()[-1]) == (1, ['twice'], 3)
    user.configure(advised(ran.cases[0]))
    assert (user.drill(case).results, user.api.counts()[-1]) == ([after], 2)


@pytest.mark.every_case
def test_advice_for_a_route_with_a_parameter(user):
    user.configure()
    ran = user.drill('error-after', script="post /v1/orders/12345/notes '{}'")
    assert ran.results == ['twice'] and 'Move a parameter that the agent invents' in ran.cases[0]['advice']


@pytest.mark.slow
@pytest.mark.parametrize('variable', ['RETRY=1', 'NO_RETRY=1'])
def test_restarted_tool_call_is_judged_only_with_for(user, variable):
    """Otherwise the call is refused once, which a script does not heed."""
    user.reset += '; : >ledger'
    script = shlex.join(['env', variable, *agent()]) + '\n' + PAYS_TWO
    user.init('--protect', 'tool:pay per content', *PROTECT, script=script)
    ran = user.drill('restart payments', script=script)
    assert ran.results == ['not judged']
    file = written(user)
    file['actions']['pay']['unique'] = PERIOD
    user.file.write_text(yaml.safe_dump(file))
    assert user.drill('restart payments', script=script).results == ['once']
    assert (user.home / 'ledger').read_text().count('\n') == 1


def test_wanted_equal_writes_are_no_duplicates(user):
    """`for` drops one of them, so it is never the advice."""
    assert 'remove `for`' in user.init('--protect', f'{PAY} per content for 10m', script=EQUAL).stderr
    ran = user.drill('no-fault', script=EQUAL)
    assert ran.results == ['missing'] and advised(ran.cases[0]) == {'unique': CONTENT}
    user.configure({'unique': CONTENT})
    ran = user.drill('no-fault early-restart restart', script=EQUAL)
    assert (ran.results, user.api.counts()[-3:]) == (['once', 'twice', 'once'], [2, 3, 2])
    assert 'send an ID' in ran.cases[1]['advice'] and '10m' not in ran.cases[1]['advice']


def test_held_write_does_not_hide_a_duplicate(user):
    """The repeated notes make up for the two that were never reached."""
    user.configure({'unique': {'by': ['invoice']}})
    script = 'post /notes 1; post /notes 1\n' + PAYS_TWO + 'post /notes 2; post /notes 3'
    assert (user.drill('error-after pay', script=script).results, user.api.counts('/notes')) == (['twice'], [4] * 3)


@pytest.mark.slow
def test_profile_gets_the_rule(user):
    script = """post /api/v1/repos/canary/canary/issues '{"title": "canary"}'\n"""
    user.init('--profile', 'gitea', '--protect', 'POST /api/v1/repos/*/*/issues per content', script=script)
    assert written(user)['actions']['issues.create']['unique'] == CONTENT
    assert user.drill('restart', script=script).results == ['once']


def test_reworded_write_needs_an_id(user):
    """A check that overlooks it does not hide it."""
    user.configure({'unique': PERIOD})
    ran = user.drill('restart', '--check', 'true', script=PAYS_TWO.replace('acme', "'$$'"))
    assert ran.results == ['twice'] and 'If it is reworded, have the command send' in ran.stdout


BATCH = [{'sale': 'SALE', 'headers': {'Run-Id': 'NONCE'}, 'pad': {f'p{n}': n for n in range(70)},
          'steps': [{'trace': 'NONCE'}, {'trace': 'NONCE'}]}]


@pytest.mark.every_case
@pytest.mark.parametrize('body, case, fields', [
    ({'sale': 'SALE', 'run_id': 'NONCE'}, 'error-after', ['run_id']),
    (BATCH, 'error-after', ['/0/headers/Run-Id', '/*/steps/*/trace']),
    ({'sale': 'SALE', 'run: [id]': 'PROCESS'}, 'restart', ['/run: [id]']),
], ids=['field', 'array', 'restart'])
def test_generated_values_are_named(user, body, case, fields):
    """The field that tells two writes apart is not among them, and listing them stops the retry."""
    text = json.dumps(body).replace('SALE', "s'$n'").replace('NONCE', "'$$-$n-$1'").replace('PROCESS', "'$$'")
    script = f"sell() {{ send /v1/payments '{text}'; }}\nfor n in 1 2; do sell first || sell second; done"
    user.configure({'unique': CONTENT})
    ran = user.drill(case, script=script)
    advice = ran.cases[0]['advice']
    listed = yaml.safe_load(re.search('`(may_differ: .*?)`', advice)[1])
    assert ran.results == ['twice'] and sorted(listed['may_differ']) == sorted(fields)
    assert f'The repeat of {PAY} differed in' in advice and '10m' not in advice
    user.configure({'unique': PERIOD, **listed})
    assert (user.drill(case, script=script).results, user.api.counts()[-1]) == (
        ['once' if case == 'restart' else 'held'], 2)


def test_changing_business_key_is_named(user):
    user.configure({'unique': {'by': ['invoice', 'customer']}})
    ran = user.drill('restart', script=PAYS_TWO.replace('acme', "'$$'"))
    assert f'The repeat of {PAY} differed in customer.' in ran.stdout


def test_init_shows_the_fields_of_an_array(user):
    script = PAYS_TWO.replace("'{", "'[{").replace("}'", ', "meta": {"run_id": 7}}]\'')
    ran = user.init('--protect', f'{PAY} per content', script=script)
    assert '/0/invoice, /0/customer, /0/meta/run_id' in ran.stdout


LIMITED = {'status': 429, 'object': 'error', 'code': 'rate_limited', 'request_id': 'r'}
PAGE = {'object': 'page', 'id': 'canary', 'request_id': 'r'}


@pytest.mark.parametrize('place', ['text', 'structuredContent'])
def test_failed_status_of_a_tool_is_no_success(user, upstream, place):
    """The call after the failure is held."""
    script, rule = WRITES['tool'][0] + '\n', WRITES['tool'][1]
    user.api.host, user.variables['API'] = f'127.0.0.1:{upstream.port}', upstream.url
    results = [{'content': [{'type': 'text', 'text': json.dumps(value)}]} if place == 'text' else
               {'content': [], place: value} for value in ({'status': 'sent'}, {'status': 'failed'})]
    upstream.plan('/mcp', *(said({'jsonrpc': '2.0', 'id': 1, 'result': result}, 200) for result in results))
    assert 'no ID' not in user.init('--protect', rule, script=script).stderr
    assert written(user)['actions']['send']['succeeded_when'][0]['in'] == ['sent']
    before = upstream.effects()
    assert 'outcome-unknown' in run(user, script * 2).stdout and upstream.effects() == before + 1


@pytest.mark.parametrize('seen, pointer', [
    ([PAGE], '/id'), ([LIMITED, PAGE], '/id'), ([{'object': 'list', 'results': [PAGE]}], '/results/0/id')])
def test_error_in_a_tools_text_is_no_success(user, upstream, seen, pointer):
    """Its retry is held, or sent once the commented condition is in use."""
    script, rule = WRITES['tool'][0] + '\n', WRITES['tool'][1]
    user.api.host, user.variables['API'] = f'127.0.0.1:{upstream.port}', upstream.url
    upstream.plan('/mcp', *(said({'jsonrpc': '2.0', 'id': 1, 'result': {
        'content': [{'type': 'text', 'text': json.dumps(text)}]}}, 200)
        for text in (*seen, LIMITED, LIMITED, seen[-1])))
    user.init('--protect', rule, script=script * len(seen))
    assert written(user)['actions']['send']['succeeded_when'] == [{'at': '/content/0/text', 'json': pointer}]
    before = upstream.effects()
    assert 'outcome-unknown' in run(user, script * 2).stdout and upstream.effects() == before + 1
    user.file.write_text(user.file.read_text().replace('# - {at', '- {at'))
    run(user, script.replace('canary', 'other') * 3)
    assert upstream.effects() == before + 3
