"""Each API's SDK runs the same script directly and through the API's profile, and is never worse off with the gateway.

The cases of a profile run together when the first is tested, so use `--dist loadgroup` with `-n`.
"""
import functools
import traceback

import pytest

from .cases import CASES
from .runner import run_cases
from .verdict import ACCEPTED, judge


@pytest.fixture(scope='module')
def trials_of(request, driver, tmp_path_factory):
    selected = [item.callspec.params for item in request.session.items if item.module is request.module]

    @functools.cache
    def trials_of(profile):
        names = [each['name'] for each in selected]
        cases = {name: CASES[name] for name in names if CASES[name][0].profile == profile}
        try:
            return run_cases(profile, cases, driver, tmp_path_factory.mktemp(profile))
        except Exception:  # cached too, or each case would start them all again
            return traceback.format_exc()
    return trials_of


@pytest.mark.parametrize('name', [pytest.param(name, marks=pytest.mark.xdist_group(write.profile))
                                  for name, (write, _) in CASES.items()])
def test_never_worse(name, trials_of, record_property):
    write, script = CASES[name]
    trials = trials_of(write.profile)
    if isinstance(trials, str):
        pytest.fail(trials, pytrace=False)
    direct, gateway = (future.result() for future in trials[name])
    assert not direct.account.crashes + gateway.account.crashes
    verdict, reason = judge(write, script, direct, gateway)
    record_property('verdict', verdict)
    print(f'directly: {direct}\nwith the gateway: {gateway}')
    if verdict not in ACCEPTED:
        pytest.fail(f'{verdict}: {reason}', pytrace=False)
