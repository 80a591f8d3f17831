"""A script heeds no refusal, so the drill cannot judge a restart under `confirm`. It judges the other cases."""
import pathlib
import time
from collections.abc import Iterator

import pytest

from harness.drilled import PAYS_TWO, User

CONFIRM = {'per': 'content', 'confirm': True, 'hold': '0s'}
GOES_ON = PAYS_TWO.replace('; done', ' || true; done')


@pytest.fixture
def user(tmp_path: pathlib.Path) -> Iterator[User]:
    with User(tmp_path) as user:
        yield user


@pytest.mark.parametrize('script', [PAYS_TWO, PAYS_TWO.replace('post', 'send')], ids=['retries', 'stops'])
def test_restart_is_not_judged(user: User, script: str) -> None:
    user.configure({'unique': CONFIRM})
    ran = user.drill('restart', script=script)
    assert (ran.returncode, ran.results, ran.cases[0]['verdict']) == (0, ['not judged'], 'not_applicable')
    assert 'a script heeds no refusal' in ran.stdout


def test_restart_still_fails_for_another_write(user: User) -> None:
    user.configure({'unique': CONFIRM})
    ran = user.drill('restart', script='send /v1/mail {}\n' + PAYS_TWO)
    assert ran.returncode == 1 and 'twice' in ran.results


@pytest.mark.every_case
@pytest.mark.parametrize('script, results, counts', [
    (GOES_ON, ['once', 'once', 'held', 'once'], [2, 2, 1, 2]),
    (PAYS_TWO, ['once', 'allowed', 'once', 'allowed'], [2, 4, 3, 4])], ids=['goes on', 'starts again'])
def test_other_cases_show_what_the_api_got(user: User, script: str, results: list[str], counts: list[int]) -> None:
    user.configure({'unique': CONFIRM})
    ran = user.drill('timeout lost-response error-before error-after', script=script)
    assert (ran.returncode, ran.results) == (0, results) and ran.counts == user.api.counts()[-4:] == counts


def test_scan_sends_a_lost_write_without_the_real_settle(user: User) -> None:
    scan = {'items': '/data', 'same': ['/invoice'], 'created': '/created'}
    user.configure({'unique': CONFIRM,
                    'probe': {'get': '/v1/payments?invoice=INV-2', 'found': {'status': 200}, 'scan': scan}})
    began = time.monotonic()
    ran = user.drill('error-before')
    assert (ran.results, user.api.counts()[-1]) == (['once'], 2) and time.monotonic() - began < 50
