"""`drill -- COMMAND` with version 1's options and advice."""
import re
import textwrap

import pytest
import yaml

from harness.drilled import PAY, PAYS_TWO

from ..test_command import KEYED


def test_omitted_payment_fails_until_the_advice_is_followed(user):
    """Each fault really repeats the write."""
    user.configure()
    ran = user.drill()
    assert (ran.returncode, ran.results) == (1, ['once', 'twice', 'twice', 'once', 'twice', 'twice', 'twice'])
    assert user.api.counts()[2:] == ran.counts == [2, 3, 3, 2, 3, 4, 3]
    snippet = re.search(f'{PAY} is not named.*\n((?: .*\n)+)', ran.cases[1]['advice'])[1]
    user.configure(**yaml.safe_load(textwrap.dedent(snippet).replace('FIELD', 'invoice')))
    assert user.drill('restart').results == ['once']


def test_table_shows_each_routes_advice_once(user):
    """Each restart repeats both routes, and the lost response only one."""
    ran = user.drill('lost-response restart early-restart', '--observe', f'--case={PAY}',
                     script='post /v1/notes {}\n' + PAYS_TWO)
    assert ran.results == ['twice'] * 3
    assert ran.stdout.count(f'{PAY} is not named') == ran.stdout.count('POST /v1/notes is not named') == 1


def test_write_without_a_probe_is_held(user):
    """That passes unless --strict is given. The rules can be options."""
    only = ('--only', f'{PAY} by invoice')
    ran = user.drill('lost-response error-before', *only)
    assert (ran.returncode, ran.results, user.api.counts()[2:]) == (0, ['held', 'held'], [2, 1])
    assert 'probe:' in ran.stdout
    assert user.drill('error-after', '--strict', *only).returncode == 1


@pytest.mark.parametrize('route, option', [('PUT /v1/status', '--idempotent'), ('POST /v1/search', '--read')])
def test_only_a_marked_route_may_repeat(user, route, option):
    """Neither its method nor its name is enough, and the fault may be on another route."""
    user.configure(KEYED)
    script = 'post {1} {{}} -X {0}\n'.format(*route.split()) + PAYS_TWO
    ran = user.drill('restart pay', script=script)
    assert ran.results == ['twice'] and f'{route}: 2 accepted, 1 expected' in ran.stdout
    assert user.drill('restart pay', option, route, script=script).returncode == 0


@pytest.mark.slow
def test_write_that_the_gateway_resends_stays_marked(user):
    """The profile has a downstream key."""
    ran = user.drill('error-before', '--profile', f'stripe={user.api.host}', '--idempotent', PAY)
    assert (ran.results, user.api.counts()) == (['once'], [2, 2, 2])


@pytest.mark.slow
def test_pattern_that_matches_nothing_is_not_judged(user):
    """Like an action."""
    ran = user.drill('', '--only', 'POST /payments by invoice')
    assert ran.returncode == 3 and 'POST /payments' in ran.stdout


@pytest.mark.slow
def test_random_names_in_a_path_are_one_route(user):
    """They have no digit, so only the second run shows that they vary."""
    ran = user.drill('error-after', '--idempotent', 'POST /v1/rooms/*/join',
                     script='post /v1/rooms/$(echo $$ | tr 0-9 a-j)/join {}')
    assert ran.results == ['once'] and 'POST /v1/rooms/{name}/join' in ran.stdout


def test_invalid_pattern(user):
    ran = user.run('drill', '--host', '127.0.0.1', '--only', 'payments', '--', 'true')
    assert ran.returncode == 2 and '--only `payments`' in ran.stderr
