"""The drill on the choices after an unknown outcome: `finish`, the outbox, `unique.hold` and the default."""
import re
import time
import xml.etree.ElementTree
from typing import Any

import pytest
import yaml

from harness.drilled import PAY, PAYS_TWO, User
from harness.init_writes import TOOL

from .test_local_servers import agent

Settings = dict[str, Any]
KEYED = {'unique': {'by': ['invoice']}}
CONTENT = {'per': 'content', 'for': '10m'}
HOLD = {'unique': {**CONTENT, 'hold': '0s'}}
# Its settle is the default, two minutes.
PROBE = {'get': '/v1/payments?invoice={invoice}', 'found': {'status': 200, 'at': '/data/0', 'as': 201},
         'absent': {'status': 200, 'empty': '/data'}}
FINISH = {**KEYED, 'probe': PROBE, 'finish': '10m'}
OUTBOX = {**KEYED, 'probe': PROBE, 'dispatch': 'outbox'}
# Like a model, it goes on after an error.
GOES_ON = PAYS_TWO.replace('post', 'send').replace('; done', ' || true; done')


def offered(text: str) -> list[str]:
    choices = {'finish': '`finish: 10m`', 'hold': '`hold: 0s`', 'default': 'keep the default'}
    return [name for name, words in choices.items() if words in text]


def configure_tool(user: User, **settings: Any) -> None:
    user.reset += '; : >ledger'
    user.file.write_text(yaml.safe_dump(
        {'version': 2, 'mcp_servers': {'bank': {}}, 'actions': {'pay': {'tool': 'bank/pay', **settings}}}))


@pytest.mark.parametrize('pay, choices', [
    ({'unique': CONTENT}, ['finish', 'hold', 'default']),
    (KEYED, ['finish', 'default']),
    ({**KEYED, 'probe': {'get': PROBE['get'], 'found': PROBE['found'], 'settle': '300ms'}}, ['finish', 'default']),
    ({**KEYED, 'dispatch': 'outbox'}, ['default']),
], ids=['content', 'business key', 'confirming probe', 'outbox'])
def test_held_write_gets_the_choices_that_apply(user: User, pay: Settings, choices: list[str]) -> None:
    """It is still `held`, which passes."""
    user.configure(pay)
    ran = user.drill('error-before')
    assert (ran.returncode, ran.results, user.api.counts()[-1]) == (0, ['held'], 1)
    assert offered(ran.cases[0]['advice']) == choices


def test_duplicate_does_not_hide_the_choices(user: User) -> None:
    """The second start repeats the first write, and the second is held."""
    user.configure({'unique': {'per': 'content'}})
    ran = user.drill('error-before')
    assert ran.results == ['twice'] and offered(ran.stdout) == ['finish', 'hold', 'default']


@pytest.mark.parametrize('unique, choices', [(CONTENT, ['hold', 'default']), (KEYED['unique'], ['default'])])
def test_tool_is_not_offered_finish(user: User, unique: Settings, choices: list[str]) -> None:
    configure_tool(user, unique=unique)
    ran = user.drill('error-before', script=agent())
    assert ran.results == ['held'] and offered(ran.stdout) == choices


@pytest.mark.every_case
@pytest.mark.parametrize('setting', [{'finish': '10m'}, {'dispatch': 'outbox'}], ids=['finish', 'outbox'])
def test_gateway_makes_the_write_that_the_command_gave_up(user: User, setting: Settings) -> None:
    """A probe alone loses it. The drill sees the gateway's send, without waiting for `settle`."""
    user.configure({**KEYED, 'probe': PROBE})
    ran = user.drill('error-before', script=GOES_ON)
    assert (ran.returncode, ran.results, user.api.counts()[-1]) == (1, ['missing'], 1)
    assert offered(ran.stdout) == ['finish']
    user.configure({**KEYED, 'probe': PROBE, **setting})
    began = time.monotonic()
    ran = user.drill('error-before', '--strict', script=GOES_ON)
    assert (ran.returncode, ran.results, user.api.counts()[-1]) == (0, ['once'], 2)
    assert 'the gateway sent it by itself; a real run waits 2m' in ran.stdout and time.monotonic() - began < 110


def test_finish_passes_every_case(user: User) -> None:
    user.configure(FINISH)
    ran = user.drill()
    assert (ran.returncode, ran.results, user.api.counts()) == (0, ['once'] * 7, [2] * 9)


@pytest.mark.slow
@pytest.mark.parametrize('pay, options', [(FINISH, ()), (FINISH, ('--check', 'true')), (OUTBOX, ())],
                         ids=['finish', 'check', 'outbox'])
def test_write_that_the_gateway_cannot_make_is_missing(user: User, pay: Settings, options: tuple[str, ...]) -> None:
    """Its probe never gets the status that would prove it absent."""
    user.configure({**pay, 'probe': {**PROBE, 'absent': {'status': 404}}})
    ran = user.drill('error-before', *options, script=GOES_ON)
    assert (ran.returncode, ran.results, ran.counts, user.api.counts()[-1]) == (1, ['missing'], [1], 1)
    assert 'the gateway did not make it' in ran.stdout and f'{PAY} was not made' in ran.cases[0]['advice']


def test_tool_call_in_the_outbox(user: User) -> None:
    probe = {'call': 'find', 'with': {'invoice': '{invoice}'}, 'found': {'at': '/structuredContent/payments/0'},
             'absent': {'empty': '/structuredContent/payments'}}
    configure_tool(user, **{**OUTBOX, 'probe': probe})
    ran = user.drill('error-before', script=['env', 'NO_RETRY=1', *agent()])
    assert (ran.results, (user.home / 'ledger').read_text().count('\n')) == (['once'], 1)
    assert 'the gateway sent it by itself, while a client was connected; a real run waits 2m' in ran.stdout


def test_blind_probe_under_finish_makes_a_duplicate(user: User) -> None:
    """The gateway sends it after the command has ended, and the drill waits for that."""
    user.configure({**FINISH, 'probe': {**PROBE, 'get': '/v1/other?invoice={invoice}', 'settle': '1s'}})
    ran = user.drill('lost-response', script=GOES_ON)
    assert (ran.results, user.api.counts()[-1]) == (['twice'], 3) and 'its probe found nothing' in ran.stdout


def test_repeat_that_hold_allows_passes_unless_strict(user: User) -> None:
    user.configure(HOLD)
    ran = user.drill()
    assert (ran.returncode, ran.results) == (0, ['once', 'once', 'allowed', 'once', 'allowed', 'once', 'once'])
    assert user.api.counts()[2:] == ran.counts == [2, 2, 3, 2, 3, 2, 2]
    reports = {form: user.home / f'report.{form}' for form in ('tap', 'junit', 'html')}
    ran = user.drill('error-after', '--strict', *(f'--report={form}={path}' for form, path in reports.items()))
    assert (ran.returncode, ran.results, ran.cases[0]['verdict']) == (1, ['allowed'], 'fail')
    for text in (ran.stdout, *(path.read_text() for path in reports.values())):
        assert re.search('allowed: 3 accepted, 2 expected; .*hold.* allowed a repeat', text), text
    assert len(xml.etree.ElementTree.parse(reports['junit']).findall('.//failure')) == 1


@pytest.mark.parametrize('is_local', [True, False])
def test_tool_under_hold(user: User, is_local: bool) -> None:
    if is_local:
        configure_tool(user, **HOLD)
    else:
        user.configure(None, mcp_servers={'mail': {'upstream': 'default'}},
                       actions={'send': {'tool': 'mail/send', **HOLD}})
    call = '''tool /mcp send | grep -qvE '"isError":true|"error"' '''
    script = agent() if is_local else f'{TOOL}{call} || {call}'
    ran = user.drill('lost-response error-before error-after', script=script)
    assert (ran.returncode, ran.results, ran.counts) == (0, ['allowed', 'once', 'allowed'], [2, 1, 2])
    made = (user.home / 'ledger').read_text().count('\n') if is_local else user.api.counts('/mcp')[-1]
    assert made == 2


@pytest.mark.parametrize('unique, script, options, result, count', [
    ({**CONTENT, 'hold': '5m'}, PAYS_TWO, (), 'held', 2),
    ({'per': 'content', 'hold': '0s'}, PAYS_TWO.replace('post', 'send'), (), 'twice', 4),
    (HOLD['unique'], PAYS_TWO, ('--check', 'false'), 'wrong', 3),
], ids=['longer hold', 'restart', 'check'])
def test_hold_excuses_nothing_else(user: User, unique: Settings, script: str, options: tuple[str, ...], result: str,
                                   count: int) -> None:
    """Without `for`, the second start also repeats the write that had succeeded."""
    user.configure({'unique': unique})
    ran = user.drill('error-after', *options, script=script)
    assert (ran.results, ran.counts, user.api.counts()[-1]) == ([result], [count], count)
    assert 'operator' not in ran.stdout


def test_marker_is_not_named_as_a_difference(user: User) -> None:
    user.configure({'unique': {'per': 'content'}, 'marker': {'at': '/customer', 'append': ' {marker}'},
                    'probe': {**PROBE, 'get': '/v1/payments?customer={marker}'}})
    ran = user.drill('restart')
    assert ran.results == ['twice'] and 'differed' not in ran.stdout and 'as in a restart' in ran.stdout
