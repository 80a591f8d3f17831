"""Compares the two runs of a script, by the effects at the API and by what the client saw.

The gateway may end worse in two ways only, which count as `refused`. Both concern a write that the API would execute
twice: the retry after a lost request, which looks like a lost response, and an intended repeat of a guarded write.
"""
from .cases import Kind
from .relay import LOST_REQUEST, LOST_RESPONSE

ACCEPTED = ('better', 'same', 'refused')


def judge(write, script, direct, gateway):
    """The verdict and its reason. `unmet` is no worse than the direct run, but less than the profile promises."""
    intended = 1 if script.is_repeat and write.kind in (Kind.REJECTS, Kind.EDIT) else script.intended
    check_direct_run(write, script, direct, intended)
    made, made_directly = len(gateway.api.effects), len(direct.api.effects)

    if made > made_directly:
        return 'worse', 'more effects'
    if not all(is_real(step, gateway) for step in gateway.steps):
        return 'worse', 'a result that the API did not produce'
    if gateway.observations != direct.observations:
        return 'worse', 'the client noticed a difference'
    if write.kind is Kind.EDIT and gateway.api.effects != direct.api.effects:
        return 'worse', 'other edits'

    has_result = gateway.steps[-1].result is not None
    is_promised = script.is_plain_retry and script.loss in write.recovers
    is_refused = any(is_harder(*steps) for steps in zip(gateway.steps, direct.steps))
    if is_refused and made_directly == intended and not (is_promised and has_result and waits_for_scan(write, script)):
        if not may_refuse(write, script):
            return 'worse', 'refused what the API handles safely'
        if not is_promised:
            return 'refused', 'the API could have executed it twice'
    elif made < intended:
        return 'worse', 'a write is missing'

    if script.is_plain_retry and made > intended:
        return 'unmet', 'the retry was executed again'
    if is_promised and not has_result:
        return 'unmet', 'not recovered'
    if not all(has_its_text(step) for step in gateway.steps):
        return 'worse', 'the response has another text'
    if made < made_directly or any(is_harder(*steps) for steps in zip(direct.steps, gateway.steps)):
        return 'better', ''
    return 'same', ''


def check_direct_run(write, script, direct, intended):
    """The script, the mock and the write's kind must agree, or the comparison means nothing."""
    made = len(direct.api.effects)
    if write.kind is Kind.DUPLICATES and (script.loss == LOST_RESPONSE or script.name == 'rollout'):
        assert made > intended, f'the API did not duplicate: {direct}'
    elif write.kind is Kind.DUPLICATES and script.loss:
        assert made >= intended, f'the script itself is wrong: {direct}'  # an SDK's own retry may have succeeded
    else:
        assert made == intended, f'the script itself is wrong: {direct}'
    assert all(is_real(step, direct) and has_its_text(step) for step in direct.steps), f'the client is wrong: {direct}'


def is_real(step, trial):
    return 'id' not in (step.result or {}) or str(step.result['id']) in trial.api.effects


def has_its_text(step):
    return (step.result or {}).get('text', step.text) == step.text


def is_harder(step, other):
    """It failed where the other succeeded, or needed more attempts."""
    return other.result is not None and (step.result is None or len(step.errors) > len(other.errors))


def waits_for_scan(write, script):
    """Without a key, proving that a request was lost takes the probe's settle time."""
    return script.loss == LOST_REQUEST and write.kind in (Kind.DUPLICATES, Kind.REJECTS)


def may_refuse(write, script):
    can_duplicate = write.kind is Kind.DUPLICATES or write.may_duplicate
    return can_duplicate and (script.loss == LOST_REQUEST or (script.is_repeat and write.is_guarded))
