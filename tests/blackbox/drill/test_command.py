"""`drill -- COMMAND`: the results of right and wrong files, and counts that agree with the API's own."""
import re
import textwrap
import xml.etree.ElementTree

import pytest
import yaml

from harness.drilled import PAY, PAYS_TWO

KEYED = {'unique': {'by': ['invoice']}}


def probed(**changes):
    probe = {'get': '/v1/payments?invoice={invoice}', 'found': {'status': 200, 'at': '/data/0'},
             'absent': {'status': 200, 'empty': '/data'}, 'settle': '300ms', **changes}
    return {**KEYED, 'unknown_fields': 'keep', 'fields': {'invoice': {'type': 'string', 'required': True}},
            'probe': {name: value for name, value in probe.items() if value}}


@pytest.mark.slow
def test_business_key_and_probe_pass_every_case(user):
    """The two runs that establish the expected writes come first."""
    response = {'id': '{result/invoice}', 'data': {'made': True}}
    user.configure(probed(found={'status': 200, 'at': '/data/0', 'as': 201, 'body': response}))
    ran = user.drill('', '--strict')
    assert (ran.returncode, ran.results) == (0, ['once'] * 7)
    assert user.api.counts() == [2, 2, *ran.counts] == [2] * 9
    assert f'case 6 of 7: restart on {PAY}' in ran.stderr


def test_omitted_payment_fails_until_the_advice_is_followed(user):
    """Each fault really repeats the write."""
    user.configure()
    ran = user.drill()
    assert (ran.returncode, ran.results) == (1, ['once', 'twice', 'twice', 'once', 'twice', 'twice', 'twice'])
    assert user.api.counts()[2:] == ran.counts == [2, 3, 3, 2, 3, 4, 3]
    snippet = re.search(f'{PAY} is not.*\n((?: .*\n)+)', ran.cases[1]['advice'])[1]
    user.configure(**yaml.safe_load(textwrap.dedent(snippet).replace('FIELD', 'invoice')))
    assert user.drill('restart').results == ['once']


def test_table_shows_each_routes_advice_once(user):
    """Each restart repeats both routes, and the lost response only one."""
    user.configure()
    ran = user.drill('lost-response restart early-restart', f'--case={PAY}', script='post /v1/notes {}\n' + PAYS_TWO)
    assert ran.results == ['twice'] * 3
    assert ran.stdout.count(f'{PAY} is not') == ran.stdout.count('POST /v1/notes is not') == 1


def test_write_without_a_probe_is_held(user):
    """That passes unless --strict is given."""
    user.configure(KEYED)
    ran = user.drill('lost-response error-before')
    assert (ran.returncode, ran.results, user.api.counts()[2:]) == (0, ['held', 'held'], [2, 1])
    assert 'probe:' in ran.stdout
    assert user.drill('error-after', '--strict').returncode == 1


@pytest.mark.parametrize('route, is_read', [('PUT /v1/status', False), ('POST /v1/search', True)])
def test_only_a_marked_route_may_repeat(user, route, is_read):
    """Neither its method nor its name is enough, and the fault may be on another route."""
    user.configure(KEYED)
    script = 'post {1} {{}} -X {0}\n'.format(*route.split()) + PAYS_TWO
    ran = user.drill('restart pay', script=script)
    assert ran.results == ['twice'] and f'{route}: 2 accepted, 1 expected' in ran.stdout
    if is_read:
        user.configure(KEYED, {'reads': [route]})
    else:
        user.configure(actions={'pay': {'route': PAY, **KEYED}, 'status': {'route': route, 'natural': True}})
    assert user.drill('restart pay', script=script).returncode == 0


@pytest.mark.slow
def test_write_that_the_gateway_resends_stays_marked(user):
    user.configure({**KEYED, 'downstream_key': 'Dedup-Key'})
    ran = user.drill('error-before error-after', '--strict')
    assert (ran.results, user.api.counts()) == (['once'] * 2, [2] * 4)


@pytest.mark.slow
def test_random_names_in_a_path_are_one_route(user):
    """They have no digit, so only the second run shows that they vary."""
    user.configure()
    ran = user.drill('error-after', script='post /v1/rooms/$(echo $$ | tr 0-9 a-j)/join {}')
    assert ran.results == ['twice'] and 'POST /v1/rooms/{name}/join' in ran.stdout


@pytest.mark.every_case
@pytest.mark.parametrize('pay, case, result, count, advice', [
    ({'unique': {'by': ['nonce']}}, 'restart', 'twice', 4, 'changes on a retry'),
    ({'unique': {'by': ['customer']}, 'may_differ': ['invoice', 'nonce']}, '', 'missing', 1, 'tell them apart'),
    (probed(get='/v1/other?invoice={invoice}'), 'lost-response', 'twice', 3, 'its probe found nothing'),
    ({**probed(get='/v1/other?invoice={invoice}', absent=None), 'may_differ': ['nonce']}, 'error-after', 'stuck', 2,
     'neither finds'),
], ids=['changing-key', 'merging-key', 'blind-probe', 'inconclusive-probe'])
def test_wrong_file_fails_and_names_the_route(user, pay, case, result, count, advice):
    """After a failure without any fault, no other case is run."""
    user.configure(pay)
    ran = user.drill(case, script=PAYS_TWO.replace('"acme"', '''"acme", "nonce": "'$$-$n'"'''))
    assert (ran.returncode, ran.results, ran.counts, user.api.counts()) == (1, [result], [count], [2, 2, count])
    assert re.search(f'{PAY} .*{advice}', ran.stdout)


def test_probe_that_finds_an_earlier_run_needs_a_reset(user):
    user.configure(probed())
    user.reset = 'true'
    ran = user.drill('error-before')
    assert ran.returncode == 1 and 'writes of earlier runs. Give --reset' in ran.stdout


def test_writes_with_one_declared_downstream_key_count_once(user):
    """The API deduplicates them. A write that it declines under status 200 is not counted either."""
    user.configure(upstream={'downstream_key': 'Dedup-Key'})
    ran = user.drill('error-after', script=PAYS_TWO.replace('; done', ' -H "Dedup-Key: $n"; done')
                     + '''post /v1/payments '"declined"' ''')
    assert (ran.results, ran.counts, user.api.counts()) == (['once'], [2], [2, 2, 2])


@pytest.mark.slow
def test_ignored_error_is_a_missing_write(user):
    """The command exits 0 without its second payment."""
    user.configure(KEYED)
    ran = user.drill('error-before', script=PAYS_TWO.replace('post', '! send') + 'true')
    assert (ran.returncode, ran.results, user.api.counts()[2:]) == (1, ['missing'], [1])


@pytest.mark.slow
def test_duplicate_does_not_hide_behind_a_missing_write(user):
    """The total is right, but the first payment is made again instead of the second."""
    user.configure()
    ran = user.drill('error-before', script='send /v1/payments 1; send /v1/payments 2 || send /v1/payments 1')
    assert (ran.results, ran.counts) == (['twice'], [2])


@pytest.mark.slow
def test_restart_that_skips_begun_work_is_missing(user):
    """The command is killed after the first payment."""
    user.configure(KEYED)
    ran = user.drill('early-restart', script='curl -s $API/v1/payments | grep INV && exit 0\n' + PAYS_TWO)
    assert (ran.results, user.api.counts()[2:]) == (['missing'], [1]) and 'never sent again' in ran.stdout


@pytest.mark.slow
def test_failed_check_of_a_held_case(user):
    """Only a write that is still to be made excuses it."""
    user.configure(KEYED)
    assert user.drill('error-before error-after', '--check', 'false').results == ['held', 'wrong']


def test_check_overrides_the_count(user):
    """In both directions."""
    user.configure()
    assert user.drill('error-after', '--check', 'true').results == ['once'] and user.api.counts()[-1] == 3
    ran = user.drill('no-fault', '--check', 'echo the total is off; false')
    assert (ran.returncode, ran.results) == (1, ['wrong']) and 'the total is off' in ran.stdout


@pytest.mark.every_case
@pytest.mark.parametrize('script, cause', [
    ('test -e ran || post /v1/other {}; touch ran\n' + PAYS_TWO, '1 accepted in the first run, and 0 in the second'),
    (PAYS_TWO + 'echo; echo broken; exit 4', 'exits with status 4: broken'),
    ('post /v1/other {}', f'{PAY} is named, but was not written'),
    ('echo >>runs; test $(wc -l <runs) -le 2 || exit 0\n' + PAYS_TWO, 'the fault never fired'),
], ids=['counts-differ', 'run-fails', 'not-written', 'never-fires'])
def test_unstable_command_is_not_judged(user, script, cause):
    """The remedy is --reset."""
    user.configure(KEYED)
    ran = user.drill('restart', script=script)
    assert ran.returncode == 3 and cause in ran.stdout and '--reset' in ran.stdout


def test_command_that_rejects_the_certificate_is_not_judged(user, certs):
    """It trusts another CA, so the gateway cannot see all of its writes."""
    user.configure(KEYED)
    rejects = f'curl -s --cacert {certs.ca} https://{user.api.host}/v1/notes || true\n'
    ran = user.drill('restart', script=rejects + PAYS_TWO)
    assert ran.returncode == 3 and 'a connection bypassed the gateway' in ran.stdout
    assert f'{user.api.host}: the client ' in ran.stdout


@pytest.mark.slow
def test_reports_have_the_advice_and_keep_markup_as_text(user):
    """A path and the command's output come from outside."""
    user.configure()
    user.drill('restart', '--report', 'html=r.html', '--report', 'junit=r.xml', '--report', 'tap=r.tap',
               '--check', 'echo "<script>"; false')
    html, tap = [(user.home / name).read_text() for name in ('r.html', 'r.tap')]
    junit = xml.etree.ElementTree.parse(user.home / 'r.xml')
    assert '<script>' not in html and '<script>' in junit.find('.//failure').get('message')
    assert '<b>Command:</b> sh ' in html and '>gateway</th>' in html and 'wire' not in html
    assert all('unique: {by:' in text for text in (html, tap, junit.find('.//system-out').text))


@pytest.mark.parametrize('arguments, message', [
    ('--config counterfoil.yaml --case timeuot -- true', 'unknown case "timeuot"'),
    ('--config counterfoil.yaml --timeout soon -- true', 'a duration'),
    ('--config counterfoil.yaml --target x -- true', 'cannot be used with a command'),
    ('--strict -- true', 'needs --config'),
    ('--config hostless.yaml -- true', 'no host is intercepted'),
    ('--host 127.0.0.1', '--host needs a command'),
    ('-- scenario.yaml', 'scenario.yaml: cannot be read'),
])
def test_invalid_options(user, arguments, message):
    """Without a host or file, -- still ends the options of a scenario's drill."""
    user.configure()
    (user.home / 'hostless.yaml').write_text('version: 2\nmcp: {wait: 1s}\n')
    ran = user.run('drill', *arguments.split())
    assert ran.returncode == 2 and message in ran.stderr


def test_request_for_an_upgrade_passes(user):
    user.configure()
    upgrade = 'curl -fsS "$API/events" -H "Connection: Upgrade" -H "Upgrade: websocket"\n'
    assert user.drill('no-fault', script=upgrade + PAYS_TWO).results == ['once']


@pytest.mark.every_case
@pytest.mark.parametrize('line', [['--config', 'counterfoil.yaml'], ['--config', 'counterfoil.yaml', 'api.yaml'], []])
def test_without_a_command_or_scenario_names_both_drills(user, line):
    user.configure()
    ran = user.run('drill', *line)
    assert (ran.returncode, ran.stdout) == (2, '')
    assert 'counterfoil drill --config FILE -- COMMAND' in ran.stderr and 'counterfoil drill SCENARIO' in ran.stderr
